"""The command java for tests that start ZooKeeper with it: starts Quorate with the same zoo.cfg and system properties.

The variable QUORATE has the command.
"""
import os
import sys

PROPERTIES = ("java.security.auth.login.config", "readonlymode.enabled")

command = os.environ["QUORATE"].split() + ["serve", sys.argv[-1]]
for argument in sys.argv[1:]:
    name, _, value = argument[2:].partition("=")
    if argument.startswith("-D") and name in PROPERTIES and not (os.path.isfile(value) and os.path.getsize(value) == 0):
        command += ["--" + name, value]
os.execvp(command[0], command)
