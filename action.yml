name: tribunal
description: Puts replicated systems on trial, and reports what they broke
inputs:
  campaign:
    description: File of the campaign, or options such as --system pb --budget 5m
    default: ""
  base:
    description: Manifest of the system as it is on the base branch; what fails there, too, does not count
    default: ""
  artifact:
    description: Name of the artifact with the failing runs; by default tribunal, and in a matrix tribunal-0, tribunal-1 and so on
    default: ""
runs:
  using: composite
  steps:
    # In the folder of the action, so that the toolchain is the one that it names, and not that of the repository on trial.
    - name: Build tribunal
      shell: bash
      working-directory: ${{ github.action_path }}
      run: |
        unset RUSTUP_TOOLCHAIN
        rustup toolchain install --profile minimal "$(sed -n 's/^channel = "\(.*\)"/\1/p' rust-toolchain.toml)"
        cargo install --locked --path harness
    - name: Allow network namespaces
      shell: bash
      run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0 || true
    - name: Campaign
      shell: bash
      env:
        CAMPAIGN: ${{ inputs.campaign }}
        BASE: ${{ inputs.base }}
      # Options are words, so the variable is not quoted.
      run: tribunal campaign $CAMPAIGN --junit junit.xml ${BASE:+--base "$BASE"}
    - name: Keep failing runs
      if: always()
      uses: actions/upload-artifact@v4
      with:
        # Two artifacts of a workflow cannot have the same name.
        name: ${{ inputs.artifact || (strategy.job-total > 1 && format('tribunal-{0}', strategy.job-index)) || 'tribunal' }}
        # Without the link `latest`, which would double it.
        path: |
          store/campaigns/2*
          junit.xml
