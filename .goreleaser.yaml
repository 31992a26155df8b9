# The files of a release. `make dist` builds them into dist/ (docs/install.md). GoReleaser publishes nothing, because
# .github/workflows/release.yml first tests the files, and then uploads them.
version: 2
project_name: ringfleet

before:
  hooks:
    - scripts/pack-sdks .cache/sdks
    - scripts/pack-chart .cache/sdks
    - sh -c 'scripts/notices >.cache/THIRD-PARTY-NOTICES.txt'

snapshot:
  version_template: "{{ .Env.NEXT_VERSION }}-SNAPSHOT-{{ .ShortCommit }}" # the Makefile sets it from the file VERSION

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
  - files:
      - LICENSE
      - README.md
      - CHANGELOG.md
      - {src: .cache/THIRD-PARTY-NOTICES.txt, strip_parent: true}
    format_overrides:
      - {goos: windows, formats: [zip]}

checksum:
  name_template: checksums.txt
  extra_files:
    - glob: .cache/sdks/*

release:
  disable: true

changelog:
  disable: true # the archives have CHANGELOG.md
