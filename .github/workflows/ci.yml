name: ci
on: [push, pull_request]
jobs:
  ci:
    name: ${{ matrix.part }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        part: [newcomer, static, tests, campaigns]
    env:
      # The kernel of this image is older than 6.15.
      TRIBUNAL_MAY_SKIP: cpuid-faulting porcupine-data tcp-rto-max
    steps:
      - uses: actions/checkout@v4
      # A newcomer has no build, so that part gets only the downloaded crates.
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ matrix.part }}
          cache-targets: ${{ matrix.part != 'newcomer' }}
      - if: matrix.part == 'static'
        uses: taiki-e/install-action@v2
        with:
          tool: cargo-deny,mdbook
      - if: matrix.part == 'static'
        run: rustup target add aarch64-apple-darwin aarch64-unknown-linux-gnu
      # Ubuntu 24.04 does not let unprivileged users create user namespaces. Without root the lab needs them.
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      # Root installs what the tests need, and runs them once more without privileges.
      - run: sudo -E env "PATH=$PATH" bash .ci/run ${{ matrix.part }}
      - name: Let the cache read what root has built
        run: sudo chown -R "$USER" . ~/.cargo
