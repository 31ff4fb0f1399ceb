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
          - { os: ubuntu-24.04, target: x86_64-unknown-linux-gnu, name: x86_64-linux, flags: -C target-feature=+crt-static }
          - { os: ubuntu-24.04-arm, target: aarch64-unknown-linux-gnu, name: aarch64-linux, flags: -C target-feature=+crt-static }
          - { os: macos-15, target: aarch64-apple-darwin, name: aarch64-macos, flags: "" }
    runs-on: ${{ matrix.os }}
    env:
      TARGET: ${{ matrix.target }}
      PLATFORM: ${{ matrix.name }}
      RUSTFLAGS: ${{ matrix.flags }}
      # A seventh less CPU time for simulated runs, and some more minutes for the build.
      CARGO_PROFILE_RELEASE_LTO: fat
      CARGO_PROFILE_RELEASE_CODEGEN_UNITS: 1
    steps:
      - uses: actions/checkout@v5
      - run: cargo build --release --locked --target "$TARGET"
      # A program that cannot simulate a cluster and check its history is not released.
      - run: |
          "target/$TARGET/release/tribunal" run --world sim --system pb --workload append --nemesis all --test-count 20
          "target/$TARGET/release/tribunal" run --world sim --system pb --workload append --nemesis all
          "target/$TARGET/release/tribunal" check store/latest
      # On Linux it must also start a real one.
      - if: runner.os == 'Linux'
        run: |
          sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
          "target/$TARGET/release/tribunal" doctor
          "target/$TARGET/release/tribunal" run --system pb --workload append --nemesis kill --time-limit 10s
      - run: |
          mkdir tribunal
          mv "target/$TARGET/release/tribunal" README.md LICENSE* tribunal/
          tribunal/tribunal completions bash > tribunal/tribunal.bash
          tribunal/tribunal man tribunal/man1
          tar czf "tribunal-$GITHUB_REF_NAME-$PLATFORM.tar.gz" tribunal
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.name }}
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
      - run: gh release create "$GITHUB_REF_NAME" --generate-notes tribunal-*.tar.gz
        env:
          GH_TOKEN: ${{ github.token }}
