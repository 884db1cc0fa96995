"""Serves the assignor to the application that starts this plugin."""

from assignkit_plugin import serve
from assignor import Assignor

serve(Assignor)
