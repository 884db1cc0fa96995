"""Builds a plugin as a single file: python3 -m assignkit_plugin.build plugins/assignor-NAME

The file is a zipapp that contains this package and the *.py files in the working directory, except test_*.py.
The same sources always produce the same bytes. Other dependencies are not bundled: install them for the
interpreter that runs the plugin (see requirements.txt).
"""

import hashlib
import io
import pathlib
import sys
import zipfile

SHEBANG = b"#!/usr/bin/env python3\n"


def archive(folder: pathlib.Path) -> bytes:
    """Returns the zipapp for a directory."""
    package = pathlib.Path(__file__).parent
    files = {f.name: f for f in folder.glob("*.py") if not f.name.startswith("test_")}
    files |= {f"{package.name}/{f.name}": f for f in package.glob("*.py")}
    if "__main__.py" not in files:
        raise SystemExit(f"{folder} has no __main__.py; the plugin needs it as its entry point")
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w", zipfile.ZIP_STORED) as z:  # uncompressed, for reproducible bytes
        for name in sorted(files):
            entry = zipfile.ZipInfo(name, date_time=(1980, 1, 1, 0, 0, 0))
            entry.create_system, entry.external_attr = 3, 0o644 << 16
            z.writestr(entry, files[name].read_bytes())
    return SHEBANG + out.getvalue()


def main() -> None:
    if len(sys.argv) != 2 or sys.argv[1].startswith("-"):
        raise SystemExit(__doc__)
    path = pathlib.Path(sys.argv[1])
    data = archive(pathlib.Path.cwd())
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(data)
    path.chmod(0o755)
    print(hashlib.sha256(data).hexdigest(), path)


if __name__ == "__main__":
    main()
