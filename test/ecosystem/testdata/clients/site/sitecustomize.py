"""Refuses connections beyond loopback. Dask and Toil find their own address by connecting a socket to a public one."""

import sys


def guard(event, args):
    if event == "socket.connect" and isinstance(args[1], tuple):
        if not str(args[1][0]).startswith(("127.", "::1", "localhost")):
            raise OSError("loopback only")


sys.addaudithook(guard)
