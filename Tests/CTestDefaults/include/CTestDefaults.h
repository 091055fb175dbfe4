// This target declares nothing. It acts when the tests' program is loaded.
