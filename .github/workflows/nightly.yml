name: nightly
on:
  schedule: [{ cron: "0 1 * * *" }]
  workflow_dispatch:
jobs:
  campaign:
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    steps:
      - uses: actions/checkout@v4
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      # As for releases: the build takes some more minutes, and the campaign makes more runs.
      - run: cargo build --release --locked
        env:
          CARGO_PROFILE_RELEASE_LTO: fat
      # history.jsonl grows with every night; the page is made from it.
      - uses: actions/cache@v4
        with:
          path: store/campaigns/history.jsonl
          key: history-${{ github.run_id }}
          restore-keys: history-
      - run: target/release/tribunal campaign .ci/nightly.toml --junit junit.xml
      - if: always()
        run: target/release/tribunal campaign --flaws --repetitions 5
      - if: always()
        run: target/release/tribunal campaign .ci/kills.toml
      - if: always()
        name: Install from packages
        run: .ci/package packages && cargo install --locked --no-track --path packages/tribunal --root installed
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: nightly
          path: |
            store/campaigns/index.html
            store/campaigns/2*
            junit.xml
  static-binary:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: cargo build --release --locked --target x86_64-unknown-linux-gnu
        env:
          RUSTFLAGS: -C target-feature=+crt-static
      - run: .ci/static target/x86_64-unknown-linux-gnu/release/tribunal
      - run: sudo .ci/static target/x86_64-unknown-linux-gnu/release/tribunal
  flaw-hints:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        measurement: [real, sim, default]
    steps:
      - uses: actions/checkout@v4
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: cargo build --release --locked
      # With `shell: bash`, a pipeline fails if any of its commands does.
      - run: .ci/flaw-hints ${{ matrix.measurement }} | tee -a "$GITHUB_STEP_SUMMARY"
        shell: bash
  combinations:
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    steps:
      - uses: actions/checkout@v4
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/test --profile ci -- --include-ignored no_way_to_run_passes
        env:
          TRIBUNAL_COMBINATIONS: all
  runtimes:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: cargo build --release --locked
      - run: .ci/runtimes target/release/tribunal
  controls:
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    steps:
      - uses: actions/checkout@v4
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: cargo build --release --locked
      - run: sudo -E env "PATH=$PATH" TRIBUNAL=target/release/tribunal .ci/controls long
      - if: failure()
        run: sudo tar -czf controls.tar.gz store/controls
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: controls
          path: controls.tar.gz
  interleavings:
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    steps:
      - uses: actions/checkout@v4
      - run: .ci/interleavings
  embedding:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - run: cargo test --release --locked
        working-directory: harness/embedding/raft
      - run: cargo test --locked
        working-directory: histories/turmoil
      - run: cargo test --locked
        working-directory: harness/embedding/omnipaxos
  slow-tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      # .ci/run runs all other ignored tests.
      - run: |
          cargo test --release --locked -p explorer --test it -- --ignored | tee output.txt
          grep -q '^test result: ok\. [1-9]' output.txt
        shell: bash
  # Debian's Python and Go, which are the versions whose differences are listed.
  simulated-suites:
    runs-on: ubuntu-24.04
    container:
      image: rust:1.95-bookworm
      options: --privileged
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - run: apt-get update && apt-get install -y golang-go iproute2 libpython3.11-testsuite netbase
      - run: cargo bench --locked -p procsim --bench suites
  # Each commit is tried only by an ordinary user with all devices.
  newcomers:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        setting: [root, root no-devices, no-devices, no-user-namespaces, container]
    steps:
      - uses: actions/checkout@v4
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: sudo apt-get update && sudo apt-get install -y debootstrap debian-archive-keyring
      - run: sudo -E env "PATH=$PATH" .ci/newcomer /tmp/clone ${{ matrix.setting }}
  # Ubuntu as it is installed: AppArmor restricts user namespaces.
  default-tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - run: cargo test --locked
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/test-times --limit 5
  # A test that depends on timing fails in some of these rounds.
  repeated-tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    steps:
      - uses: actions/checkout@v4
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/repeat --rounds 20
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: repeated-tests
          path: target/repeat
  file-systems:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - run: sudo apt-get update && sudo apt-get install -y xfsprogs btrfs-progs
      - run: cargo test --locked -p disks --test it -- --ignored --nocapture real_file_systems
        env:
          CARGO_TARGET_X86_64_UNKNOWN_LINUX_GNU_RUNNER: sudo TRIBUNAL_MAY_SKIP= unshare --mount
  fuzzers:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
      - run: bash .ci/fuzz 300
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: fuzz
          path: "**/fuzz/artifacts"
  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: taiki-e/install-action@v2
        with:
          tool: cargo-deny
      - run: cargo deny --workspace --locked check
