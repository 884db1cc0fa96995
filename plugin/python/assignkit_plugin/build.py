"""Builds a plugin as a single file: python3 -m assignkit_plugin.build plugins/assignor-NAME

The file is a zipapp that contains this package and the *.py files in the working directory, except test_*.py.
It also contains those in subdirectories, except in tests and virtual environments. Data files in packages are
not bundled, and each is reported.
The same sources always produce the same bytes. Other dependencies are not bundled: install them for the
interpreter that runs the plugin (see requirements.txt).
"""

import hashlib
import io
import pathlib
import sys
import zipfile

SHEBANG = b"#!/usr/bin/env python3\n"


def sources(folder: pathlib.Path, in_package: bool = False):
    """Yields the modules below a directory. A package needs no __init__.py."""
    for path in sorted(folder.iterdir()):
        if path.name.startswith(".") or path.name == "__pycache__":
            continue
        if path.is_dir():
            if (path / "pyvenv.cfg").exists() or (path / "conda-meta").exists():
                continue
            if path.name.isidentifier() and path.name != "tests":
                yield from sources(path, in_package or (path / "__init__.py").exists())
            elif in_package or any(path.rglob("*.py")):
                print(f"not bundled: {path}", file=sys.stderr)
        elif path.suffix == ".py":
            if not path.name.startswith("test_"):
                yield path
        elif in_package:
            print(f"not bundled: {path}", file=sys.stderr)


def archive(folder: pathlib.Path) -> bytes:
    """Returns the zipapp for a directory."""
    package = pathlib.Path(__file__).parent
    files = {f.relative_to(folder).as_posix(): f for f in sources(folder)}
    files |= {f"{package.name}/{f.name}": f for f in package.glob("*.py")}
    if "__main__.py" not in files:
        raise SystemExit(f"{folder} has no __main__.py; the plugin needs it as its entry point")
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w", zipfile.ZIP_STORED) as z:  # uncompressed, for reproducible bytes
        # zipimport finds a package without __init__.py only by its directory entry.
        parents = {str(parent) for name in files for parent in pathlib.PurePosixPath(name).parents} - {"."}
        for name in sorted(parent for parent in parents if f"{parent}/__init__.py" not in files):
            entry = zipfile.ZipInfo(name + "/", date_time=(1980, 1, 1, 0, 0, 0))
            entry.create_system, entry.external_attr = 3, 0o40755 << 16
            z.writestr(entry, b"")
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
