# Run by release/build; see CONTRIBUTING.md. Nothing here may depend on the time, the user or the folder of a build.
version: 2
project_name: assignctl

before:
  hooks:
    - go -C release/licenses run . -texts ../../THIRD_PARTY_LICENSES.txt
    - mvn -B -q -f java/pom.xml -Drevision={{ .Version }} -Dmaven.test.skip package

builds:
  - main: ./cmd/assignctl
    # On one line: a dry run replaces it.
    targets: [linux_amd64, linux_arm64, darwin_amd64, darwin_arm64, windows_amd64]
    env: [CGO_ENABLED=0]
    # Go records the tag as the module's version, where "assignctl version", "plugin init" and the SBOM find it.
    flags: [-trimpath, -buildvcs=true]
    ldflags: [-s -w]
    mod_timestamp: "{{ .CommitTimestamp }}"

archives:
  - formats: [tar.gz]
    format_overrides:
      - {goos: windows, formats: [zip]}
    builds_info: {owner: root, group: root, mode: 0755, mtime: "{{ .CommitDate }}"}
    files:
      - src: LICENSE
        info: &text {owner: root, group: root, mode: 0644, mtime: "{{ .CommitDate }}"}
      - {src: THIRD_PARTY_LICENSES.txt, info: *text}
      - {src: README.md, info: *text}
      - {src: CHANGELOG.md, info: *text}
      - {src: SECURITY.md, info: *text}

sboms:
  - artifacts: archive
    documents: ["{{ .ArtifactName }}.cdx.json"]
    cmd: bash
    args: [../release/sbom, $artifact, $document]

checksum:
  name_template: checksums.txt
  extra_files:
    - glob: java/target/assignkit-assignor.jar

changelog:
  disable: true # CHANGELOG.md is the source of the release notes

release:
  disable: true # the files are verified first, then uploaded
