"""Runs the plugin process: go-plugin handshake, mutual TLS, shutdown and logging."""

from __future__ import annotations

import base64
import datetime
import faulthandler
import json
import logging
import os
import signal
import sys
import threading
from concurrent import futures

import grpc
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from .columns import MAX_MESSAGE

PROTOCOL_VERSION = 1
THREADS = 8


def run(service, stdout: int) -> None:
    """Serves until standard input closes, then exits. stdout is the file descriptor for the handshake."""
    faulthandler.enable()
    _outlast_signals()
    threading.Thread(target=_end_with_host, daemon=True).start()
    handler = logging.StreamHandler(sys.stderr)
    handler.setFormatter(JSONLines())
    logging.basicConfig(level=logging.DEBUG, handlers=[handler])

    host, folder = os.environ.get("PLUGIN_CLIENT_CERT"), os.environ.get("PLUGIN_UNIX_SOCKET_DIR")
    if not host or not folder:
        sys.exit("the application must set both PLUGIN_CLIENT_CERT and PLUGIN_UNIX_SOCKET_DIR")
    key, certificate = _certificate()
    pem = certificate.public_bytes(serialization.Encoding.PEM)
    credentials = grpc.ssl_server_credentials([(key, pem)], root_certificates=host.encode(), require_client_auth=True)
    limits = [("grpc.max_receive_message_length", MAX_MESSAGE), ("grpc.max_send_message_length", MAX_MESSAGE)]
    server = grpc.server(futures.ThreadPoolExecutor(max_workers=THREADS), options=limits)
    service.add_to(server)
    path = os.path.join(folder, "plugin.sock")
    server.add_secure_port("unix:" + path, credentials)
    server.start()
    der = base64.b64encode(certificate.public_bytes(serialization.Encoding.DER)).decode().rstrip("=")
    os.write(stdout, f"1|{PROTOCOL_VERSION}|unix|{path}|grpc|{der}\n".encode())
    server.wait_for_termination()


def _outlast_signals() -> None:
    """Ignores SIGINT and SIGTERM, which the application gets too and handles. Children do not inherit that."""
    numbers = (signal.SIGINT, signal.SIGTERM)
    forking = threading.local()

    def ignore(*_: object) -> None:
        """Unlike SIG_IGN, a handler does not outlast exec."""

    def block() -> None:
        # A signal right after the fork would otherwise reach the child's copy of the handler.
        forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, numbers)

    def unblock() -> None:
        signal.pthread_sigmask(signal.SIG_SETMASK, forking.mask)

    def reset() -> None:
        for number in numbers:
            if signal.getsignal(number) is ignore:
                signal.signal(number, signal.SIG_DFL)
        unblock()

    for number in numbers:
        signal.signal(number, ignore)
    os.register_at_fork(before=block, after_in_parent=unblock, after_in_child=reset)


def _end_with_host() -> None:
    """Exits when standard input closes, which happens when the application stops the plugin or dies."""
    while os.read(0, 4096):
        pass
    os._exit(0)


def _certificate() -> tuple[bytes, x509.Certificate]:
    """Returns a PEM private key and a self-signed certificate for this process."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "localhost")])
    now = datetime.datetime.now(datetime.timezone.utc)
    usages = [x509.ExtendedKeyUsageOID.SERVER_AUTH, x509.ExtendedKeyUsageOID.CLIENT_AUTH]
    certificate = (
        x509.CertificateBuilder()
        .subject_name(name)
        .issuer_name(name)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - datetime.timedelta(hours=1))  # allow for clock adjustments
        .not_valid_after(now + datetime.timedelta(days=30 * 365))
        .add_extension(x509.SubjectAlternativeName([x509.DNSName("localhost")]), critical=False)
        .add_extension(x509.ExtendedKeyUsage(usages), critical=False)
        .add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
        .sign(key, hashes.SHA256())
    )
    pem = key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    return pem, certificate


class JSONLines(logging.Formatter):
    """Formats log records as go-hclog JSON lines, kept under the 8 KiB at which the application cuts a line."""

    PLAIN = frozenset(vars(logging.makeLogRecord({})))
    LEVELS = ((logging.ERROR, "error"), (logging.WARNING, "warn"), (logging.INFO, "info"), (logging.NOTSET, "debug"))

    def format(self, record: logging.LogRecord) -> str:
        moment = datetime.datetime.fromtimestamp(record.created, datetime.timezone.utc)
        fields = {
            "@level": next(name for level, name in self.LEVELS if record.levelno >= level),
            "@message": record.getMessage()[:2000],
            "@timestamp": moment.isoformat(timespec="microseconds").replace("+00:00", "Z"),
        }
        for key, value in vars(record).items():  # fields passed with extra=
            if key not in self.PLAIN and key not in fields and len(fields) < 12:
                fields[key] = str(value)[:200]
        if record.exc_info:
            fields["traceback"] = self.formatException(record.exc_info)[-2000:]
        line = json.dumps(fields, ensure_ascii=False)
        return line if len(line.encode()) < 8000 else json.dumps({k: fields[k][:500] for k in ("@level", "@message", "@timestamp")})
