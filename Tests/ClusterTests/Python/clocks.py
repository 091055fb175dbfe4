"""A wall clock for real processes that a test can set."""

import pathlib
import subprocess


class WrongClock:
    """Processes with its `environment` go by it. To them, a step forward looks just like a sleep of the machine."""

    def __init__(self, folder):
        library = pathlib.Path(folder) / "wrong_clock.so"
        source = pathlib.Path(__file__).with_name("wrong_clock.c")
        subprocess.run(["clang", "-shared", "-fPIC", "-o", library, source], check=True)
        self.file = library.with_name("clock-error")
        self.environment = {"LD_PRELOAD": str(library), "CLOCK_ERROR_FILE": str(self.file)}
        self.set(0)

    def set(self, seconds_ahead):
        # A process that read an empty file would see the right time for a moment.
        new = self.file.with_suffix(".new")
        new.write_text(str(int(seconds_ahead)))
        new.replace(self.file)
