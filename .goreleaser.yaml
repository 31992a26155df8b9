# The files of a release. `make dist` builds them into dist/ without publishing them (docs/install.md).
version: 2
project_name: ringfleet

before:
  hooks:
    - scripts/pack-sdks .cache/sdks

builds:
  # The Dockerfile uses the same flags. The commands read their version from Go's build information.
  - &command
    id: ringfleet
    main: ./cmd/ringfleet
    binary: ringfleet
    env: [CGO_ENABLED=0]
    flags: [-trimpath, -buildvcs=true]
    ldflags: [-s -w]
    mod_timestamp: "{{ .CommitTimestamp }}"
    targets: [linux_amd64, linux_arm64, darwin_amd64, darwin_arm64, windows_amd64]
  - {<<: *command, id: ringctl, main: ./cmd/ringctl, binary: ringctl}
  - {<<: *command, id: loadtest, main: ./loadtest, binary: loadtest}

archives:
  - files: [LICENSE, README.md, CHANGELOG.md]
    format_overrides:
      - {goos: windows, formats: [zip]}

checksum:
  name_template: checksums.txt
  extra_files: &sdks
    - glob: .cache/sdks/*

release:
  github: {owner: ringfleet, name: ringfleet}
  draft: true
  extra_files: *sdks

changelog:
  disable: true # the archives have CHANGELOG.md
