"""Runs Patroni's own code from its configuration up to the leader key, without PostgreSQL.

It exits with 0 if it gets the key. Without an argument, it prints Patroni's version.
"""
import logging
import os
import sys
import traceback

from patroni.version import __version__

if len(sys.argv) == 1:
    print(__version__)
    sys.exit(0)

from patroni.config import Config
from patroni.dcs import get_dcs


class GiveUp(logging.Handler):
    """Patroni would start over for ever."""

    def emit(self, record):
        if record.getMessage() == "waiting on etcd":
            os._exit(1)


logging.basicConfig(level=logging.INFO)
logging.getLogger().addHandler(GiveUp())
try:
    dcs = get_dcs(Config(sys.argv[1]))
    dcs.get_cluster()
    os._exit(0 if dcs.attempt_to_acquire_leader() else 1)
except BaseException:
    traceback.print_exc()
    os._exit(1)
