"""The test runner behind hack/test."""
