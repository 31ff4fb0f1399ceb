name: tribunal
description: Puts replicated systems on trial, and reports what they broke
inputs:
  campaign:
    description: File of the campaign, or options such as --system pb --budget 5m
    default: tribunal.toml
  base:
    description: Manifest of the system as it is on the base branch; what fails there, too, does not count
    default: ""
  artifact:
    description: Name of the artifact with the failing runs; by default tribunal, and in a matrix tribunal-0, tribunal-1 and so on
    default: ""
  repository:
    description: URL of the repository whose releases have tribunal's binaries; by default the one that the action or its submodule is from
    default: ""
runs:
  using: composite
  steps:
    - name: Install the released binary
      id: release
      shell: bash
      working-directory: ${{ github.action_path }}
      env:
        REPOSITORY: ${{ inputs.repository }}
        # Empty if the action is a directory of the workspace.
        ACTION_REPOSITORY: ${{ github.action_repository }}
      run: |
        url=${REPOSITORY:-${ACTION_REPOSITORY:+$GITHUB_SERVER_URL/$ACTION_REPOSITORY}}
        [ -n "$url" ] || url=$(git remote get-url origin | sed -E 's|^git@([^:]+):|https://\1/|') || url=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY
        echo "$RUNNER_TEMP/tribunal/bin" >>"$GITHUB_PATH"
        code=0
        .ci/release install "${url%.git}/releases/download" "$RUNNER_TEMP/tribunal/bin" || code=$?
        [ "$code" = 3 ] || exit "$code"
        # A build needs the C library of its runner's image.
        echo "cache-key=tribunal-${ImageOS:-$RUNNER_OS}-$RUNNER_ARCH-$(.ci/release digest)" >>"$GITHUB_OUTPUT"
    - name: Restore an earlier build
      id: cache
      if: steps.release.outputs.cache-key != ''
      uses: actions/cache/restore@v4
      with:
        path: ${{ runner.temp }}/tribunal/bin
        key: ${{ steps.release.outputs.cache-key }}
    # In the directory of the action, so that the toolchain is the one that it names, and not that of the repository on trial.
    - name: Build tribunal
      id: build
      if: steps.release.outputs.cache-key != '' && steps.cache.outputs.cache-hit != 'true'
      shell: bash
      working-directory: ${{ github.action_path }}
      run: |
        unset RUSTUP_TOOLCHAIN
        rustup toolchain install --profile minimal "$(sed -n 's/^channel = "\(.*\)"/\1/p' rust-toolchain.toml)"
        cargo install --locked --force --no-track --path harness --root "$RUNNER_TEMP/tribunal"
    # Not at the end of the job, which would save nothing after a failing campaign.
    - name: Save the build
      if: steps.build.outcome == 'success'
      uses: actions/cache/save@v4
      with:
        path: ${{ runner.temp }}/tribunal/bin
        key: ${{ steps.release.outputs.cache-key }}
    - name: Allow network namespaces
      shell: bash
      run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0 || true
    # A cache never changes, so each job writes a new one, and reads the latest.
    - name: Restore the findings of earlier jobs
      id: findings
      uses: actions/cache/restore@v4
      with:
        path: store/findings.json
        key: tribunal-findings-${{ github.job }}-${{ inputs.artifact }}-${{ strategy.job-index }}-${{ github.run_id }}-${{ github.run_attempt }}
        restore-keys: tribunal-findings-${{ github.job }}-${{ inputs.artifact }}-${{ strategy.job-index }}-
    - name: Campaign
      shell: bash
      env:
        CAMPAIGN: ${{ inputs.campaign }}
        BASE: ${{ inputs.base }}
      # Options are words, so the variable is not quoted.
      run: tribunal campaign $CAMPAIGN --junit junit.xml ${BASE:+--base "$BASE"}
    - name: Save the findings
      if: always() && steps.findings.outcome == 'success' && hashFiles('store/findings.json') != ''
      uses: actions/cache/save@v4
      with:
        path: store/findings.json
        key: ${{ steps.findings.outputs.cache-primary-key }}
    - name: Remove runs that were killed before their secrets were hidden
      id: filter
      if: always()
      shell: bash
      run: |
        [ ! -d store ] || find store -name secrets-not-hidden -printf '%h\0' | xargs -0 rm -rf
    - name: Keep failing runs
      if: always() && steps.filter.outcome == 'success'
      uses: actions/upload-artifact@v4
      with:
        # Two artifacts of a workflow cannot have the same name.
        name: ${{ inputs.artifact || (strategy.job-total > 1 && format('tribunal-{0}', strategy.job-index)) || 'tribunal' }}
        # A command of the system may read a file such as `.env`.
        include-hidden-files: true
        # Without the links, which the action would follow.
        path: |
          store/campaigns/2*
          !store/campaigns/**/latest
          !store/campaigns/**/shrunk
          store/findings.json
          junit.xml
