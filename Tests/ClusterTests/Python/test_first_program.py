"""The programs of docs/using/first-program.md, with the commands and the output that the page prints."""

import os
import pathlib
import re
import sys

from kafka_cluster import ClusterCase
from kafka_java import JARS
from kafka_support import bootstrap_servers, run

PAGE = pathlib.Path(__file__).parents[3] / "docs/using/first-program.md"
PRINTED_ADDRESS = "127.0.0.1:9092"


def block(language, start=""):
    (text,) = re.findall(rf"^```{language}\n({re.escape(start)}.*?)^```", PAGE.read_text(), re.MULTILINE | re.DOTALL)
    return text


class FirstProgram(ClusterCase):
    size = 1
    flags = ("--dev",)

    def run_as_printed(self, language):
        command, _, output = block("console", f"$ {language} ").removeprefix("$ ").partition("\n")
        program = block(language)
        self.assertIn(PRINTED_ADDRESS, program)
        (self.folder / command.split()[-1]).write_text(program.replace(PRINTED_ADDRESS, bootstrap_servers()))
        environment = {**os.environ, "PATH": f"{os.path.dirname(sys.executable)}:{os.environ['PATH']}"}
        # With exec, a timeout ends the program and not only its shell.
        self.assertEqual(run("sh", "-c", f"exec {command}", cwd=self.folder, env=environment), output, command)

    def test_java_and_then_python_print_what_the_page_shows(self):
        # The page asks for only these two jars.
        (self.folder / "libs").mkdir()
        for name in "kafka-clients", "slf4j-api":
            jar = next(JARS.glob(f"{name}-*.jar"), None)
            self.assertTrue(jar, f"{JARS} lacks {name}: run 'make deps'")
            (self.folder / "libs" / jar.name).symlink_to(jar)
        self.run_as_printed("java")
        self.run_as_printed("python")
