"""Serves the assignor to the host that starts this plugin."""

from assignkit_plugin import serve
from assignor import Assignor

serve(Assignor)
