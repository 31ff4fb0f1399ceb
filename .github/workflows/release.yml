# Attaches the program for each platform to a release. Push a tag such as v0.1.0 to make one.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write
jobs:
  binary:
    strategy:
      matrix:
        include:
          # On Linux the program is static, so that it needs no library of the machine it runs on.
          - { os: ubuntu-24.04, target: x86_64-unknown-linux-gnu, flags: -C target-feature=+crt-static }
          - { os: ubuntu-24.04-arm, target: aarch64-unknown-linux-gnu, flags: -C target-feature=+crt-static }
          - { os: macos-15, target: aarch64-apple-darwin, flags: "" }
    runs-on: ${{ matrix.os }}
    env:
      TARGET: ${{ matrix.target }}
      RUSTFLAGS: ${{ matrix.flags }}
      # A seventh less CPU time for simulated runs, and some more minutes for the build.
      CARGO_PROFILE_RELEASE_LTO: fat
    steps:
      - uses: actions/checkout@v5
      # The action and cargo binstall derive the tag from the version in Cargo.toml.
      - run: test "$GITHUB_REF_NAME" = "$(.ci/release tag)"
      - run: cargo build --release --locked --target "$TARGET"
      # A program that cannot simulate a cluster and check its history is not released.
      - run: |
          "target/$TARGET/release/tribunal" run --world sim --system pb --workload append --nemesis all --test-count 20
          "target/$TARGET/release/tribunal" run --world sim --system pb --workload append --nemesis all
          "target/$TARGET/release/tribunal" check store/latest
      # On Linux it must also start a real one, and run systems with a manifest.
      - if: runner.os == 'Linux'
        run: |
          sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
          "target/$TARGET/release/tribunal" doctor
          "target/$TARGET/release/tribunal" run --system pb --workload append --nemesis kill --time-limit 10s
          .ci/static "target/$TARGET/release/tribunal"
          sudo .ci/static "target/$TARGET/release/tribunal"
      - run: .ci/release pack "target/$TARGET/release/tribunal" "$TARGET" .
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.target }}
          path: tribunal-*.tar.gz
  release:
    needs: binary
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - run: |
          .ci/package "$RUNNER_TEMP/tribunal-source"
          tar czf "tribunal-$GITHUB_REF_NAME-source.tar.gz" -C "$RUNNER_TEMP" tribunal-source
      - uses: actions/download-artifact@v4
        with:
          merge-multiple: true
      - run: .ci/release checksums .
      - run: gh release create "$GITHUB_REF_NAME" --generate-notes tribunal-*.tar.gz SHA256SUMS SOURCE_DIGEST
        env:
          GH_TOKEN: ${{ github.token }}
