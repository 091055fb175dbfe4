"""The programs under test, and the length of the tests. Under pytest, conftest.py sets LOGD and LOGCTL."""

import os

LOGD = os.path.abspath(os.environ["LOGD"])
LOGCTL = os.path.abspath(os.environ["LOGCTL"])
PROGRAMS = (LOGD, LOGCTL)
IS_LONG = os.environ.get("PROGLOG_LONG_TESTS") == "1"
