name: ci
on: [push, pull_request]
jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 75
    env:
      # The kernel of this image is older than 6.15.
      TRIBUNAL_MAY_SKIP: cpuid-faulting porcupine-data tcp-rto-max
    steps:
      - uses: actions/checkout@v4
        with:
          # .ci/api compares with an earlier commit.
          fetch-depth: 0
      - uses: taiki-e/install-action@v2
        with:
          tool: cargo-deny,cargo-semver-checks
      - run: rustup target add aarch64-apple-darwin aarch64-unknown-linux-gnu
      # Ubuntu 24.04 does not let unprivileged users create user namespaces. Without root the lab needs them.
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      # Root installs what the tests need, and runs them once more without privileges.
      - run: sudo -E env "PATH=$PATH" bash .ci/run
