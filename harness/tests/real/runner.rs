//! Runs several tests at a time. Those that this machine cannot run are reported as ignored, with the reason.

use std::process::{Command, ExitCode};

use libtest_mimic::{Arguments, Trial};
use nemesis::lab;
use rustix::process::geteuid;

use crate::turns::Kind;
use crate::{
    DOCTOR, branches, builtin_clients, builtin_processes, cases, causality, cluster, combinations, compose,
    coverage, crash, deaths, debug, directories, fail_fast, faulty_systems, flaws, foreign, foreign_logs,
    images, invariants, kafka, library, machines, maelstrom, maelstrom_protocol, operated_raft, operator,
    reactive, roles, runs, scenario, search, series, shop, stale_reads, stalls, test_commands, traced,
    watches,
};

/// A test: the claim that is its name, and the function that panics unless it holds.
pub(crate) type Test = (&'static str, fn());

/// The tests that only the full suite runs, in addition to those on a cluster. Shorter tests cover the same features.
const LONG: &[&str] = &[
    "a_race_in_c_is_found_and_shrinks_to_one_stall_in_its_window",
    "a_race_in_stripped_go_is_found_and_shrinks_to_one_stall_in_its_window",
    "a_race_of_a_stripped_program_in_an_image_is_found",
    "programs_without_a_race_survive_their_stalls",
    "a_series_lists_the_functions_of_go_that_no_run_has_entered",
    "the_functions_of_go_are_found_although_its_table_lacks_their_base_address",
    "a_search_without_a_finding_lists_the_functions_that_no_run_has_entered",
    "a_series_that_is_killed_while_it_copies_sockets_leaves_no_process",
    "a_search_makes_no_branch_after_one_with_a_new_failure",
    "go_has_parked_goroutines_and_two_cpus_in_most_seeds",
    "a_search_finds_and_shrinks_a_bug_with_only_the_system",
    "a_search_reports_a_bug_once_although_two_workloads_show_it",
    "shrinking_opens_the_window_of_a_crash_with_one_long_absence",
    "shrinking_ties_a_crash_to_the_operation_that_it_has_interrupted",
    "a_node_with_an_image_joins_without_its_writable_layer",
    "a_correct_raft_group_survives_what_the_nemesis_does_as_its_operator",
    "two_manifests_are_enough_for_an_upgrade",
    "members_join_and_leave_although_commands_fail_and_nodes_are_killed",
    "a_real_upgrade_replaces_the_image_and_keeps_the_volumes",
    "a_simulated_upgrade_replaces_the_image_and_keeps_the_volumes",
    "a_backup_lags_until_it_needs_a_snapshot",
    "a_join_that_never_ends_is_a_failure_unless_the_manifest_may_be_wrong",
    "no_way_to_run_passes_a_system_that_its_operator_breaks",
    "a_service_of_a_compose_file_starts_as_in_docker",
    "a_campaign_in_a_mounted_directory_does_not_mount_its_own_files",
    "a_name_of_several_nodes_spreads_its_connections",
    "no_assertion_is_lost_to_a_second_program_a_hook_or_a_variable",
    "the_shop_of_the_tutorial_charges_twice_until_it_is_fixed",
    "a_branch_finds_a_window_that_its_trunk_misses_and_replays_from_the_start",
    "a_series_reports_a_failure_while_it_goes_on",
    "a_branch_follows_an_assertion_that_is_reached_for_the_first_time",
    "a_series_stops_a_run_only_at_a_violation_that_it_has_not_reported",
    "a_simulated_run_stops_at_an_alarm",
    "a_program_for_maelstrom_may_ask_a_service_before_init_ok",
    "shrink_finds_the_one_fault_that_matters_and_moves_it_to_the_start",
    "the_lease_of_a_simulated_holder_that_sleeps_is_named",
    "a_simulated_system_that_never_accepts_a_write_again_has_an_outage",
    "an_unsynced_term_survives_a_kill_but_not_a_power_loss_and_both_wait_for_log_lines",
    "a_simulated_run_draws_every_family_and_skips_no_fault",
    "the_fix_of_the_tutorial_is_valid_in_a_simulation",
    "the_stop_of_a_simulated_node_that_ends_by_itself_is_verified",
    "a_simulated_server_that_repeats_a_failed_fsync_is_found",
    "a_program_for_maelstrom_runs_with_latency_and_partitions",
    "a_program_for_maelstrom_may_leave_a_request_unanswered",
    "simulated_redis_with_fsync_keeps_its_logs",
    "simulated_etcd_keeps_its_watches_and_leases",
    "a_server_that_skips_an_event_or_forgets_a_renewal_is_found",
    "simulated_clients_see_the_flaws_that_real_runs_find",
    "a_simulated_group_makes_every_change_of_its_members",
    "a_frequent_failure_hides_no_other_of_its_kind",
    "two_overlapping_changes_of_members_split_a_raft_group",
    "a_wiped_raft_node_that_keeps_its_id_elects_a_stale_one",
    "a_field_that_an_old_raft_node_drops_is_missed_when_it_leads",
    "a_stalled_sync_blocks_writes_until_the_fault_ends",
    "bit_rot_is_verified_in_the_files",
    "an_excuse_names_its_alarm_or_its_exit_message",
    "a_failure_that_needs_a_snapshot_is_not_blamed_on_the_system",
    "a_campaign_counts_the_cpu_time_of_simulated_programs",
    "a_killed_series_leaves_no_process",
    "no_way_to_run_passes_a_broken_system_or_fails_a_correct_one",
    "final_reads_pause_after_an_unknown_outcome",
    "the_version_is_not_asked_again_after_a_restart",
    "branches_give_the_same_run_without_snapshots",
    "the_branches_of_a_correct_system_are_valid",
    "shrinking_replaces_faults_of_which_none_is_enough_by_one_that_is",
    "interrupted_shrinking_keeps_its_smallest_failing_run",
    "clients_return_after_they_have_asked_a_new_primary",
    "explain_points_at_the_planted_line",
    "explain_points_near_the_line_that_a_fault_exposes",
    "an_interrupted_series_reports_the_crash_of_an_unfinished_run",
    "explain_admits_that_there_is_no_jump",
    "a_packed_run_in_images_replays_exactly_for_another_user",
    "a_real_power_loss_reaches_the_volumes_of_an_image_but_not_its_layer",
    "a_simulated_power_loss_reaches_the_volumes_of_an_image_but_not_its_layer",
    "a_snapshot_of_an_image_continues_exactly_as_a_run_from_the_start",
    "an_image_is_found_by_its_name_or_the_message_says_how_to_export_it",
    "nodes_with_images_share_a_volume",
    "a_musl_image_without_a_shell_changes_its_user",
    "a_base_excuses_no_other_system_and_a_case_needs_no_results",
    "a_broken_program_for_maelstrom_is_blamed_for_what_it_did",
    "a_campaign_reduces_a_failing_run_of_real_processes",
    "a_cas_that_never_compares_is_invalid",
    "a_client_that_starts_slowly_does_not_use_up_the_time_limit",
    "a_failure_of_a_template_shrinks_and_a_campaign_finds_it",
    "a_fault_on_the_primary_waits_until_there_is_one",
    "a_full_disk_has_room_again_while_the_server_runs",
    "a_kill_while_the_disks_are_slow_leaves_no_process",
    "a_killed_engine_leaves_nothing_but_a_readable_journal",
    "a_killed_outer_process_leaves_nothing_but_a_readable_journal",
    "a_flaw_of_a_built_in_server_replays_exactly_and_is_explained",
    "the_built_in_servers_are_valid_as_simulated_processes",
    "a_known_anomaly_hides_no_alarm_and_the_base_may_have_any_name",
    "a_line_just_before_a_simulated_kill_has_the_time_of_the_kill",
    "a_line_that_is_no_answer_shifts_no_answers",
    "a_new_server_does_not_answer_after_the_last_one_died",
    "a_node_that_never_answers_the_final_reads_makes_the_run_unknown",
    "a_partitioned_old_primary_does_not_answer_even_if_its_backup_died",
    "a_power_loss_is_silent_changes_the_boot_id_and_is_described",
    "a_program_for_maelstrom_can_be_simulated",
    "a_program_for_maelstrom_knows_its_neighbours_before_the_first_broadcast",
    "a_program_for_maelstrom_may_return_few_messages_in_each_poll",
    "a_program_for_maelstrom_may_use_an_antithesis_sdk",
    "a_program_for_maelstrom_that_needs_n0_is_not_totally_available",
    "a_program_for_maelstrom_that_never_repeats_a_message_loses_some",
    "a_program_that_draws_may_start_slowly_and_need_not_read",
    "a_real_group_changes_its_members_while_it_works",
    "a_real_run_draws_every_family_in_reaction_to_the_system_and_records_it",
    "a_restarted_backup_that_is_not_synchronised_is_found",
    "a_run_can_be_repeated_with_its_own_schedule",
    "a_run_is_repeated_on_a_machine_that_has_only_its_files",
    "a_series_and_a_campaign_simulate_a_system_with_a_manifest",
    "a_server_that_repeats_a_failed_fsync_is_found",
    "a_signal_after_the_verdict_also_ends_a_series",
    "a_signal_ends_a_series_of_runs_and_the_results_report_it",
    "a_simulated_failure_shrinks_to_a_case_that_replays_exactly",
    "a_simulated_full_disk_has_room_again_while_the_server_runs",
    "a_simulated_log_is_truncated_at_the_same_moment_each_time",
    "a_simulated_node_can_be_inspected_at_any_moment",
    "a_simulated_power_loss_is_silent_changes_the_boot_id_and_is_described",
    "a_simulated_power_loss_takes_only_what_was_not_synced",
    "a_simulated_replay_has_the_recorded_variables_unless_they_lead_nowhere",
    "a_simulated_replay_names_a_changed_file_and_the_first_call_that_differs",
    "a_simulated_replay_with_another_alarm_is_neither_exact_nor_a_reproduction",
    "a_simulated_stale_read_is_found_and_replays_exactly",
    "a_slow_simulation_shows_its_phase_and_what_takes_the_time",
    "a_sole_primary_that_serves_after_its_restart_is_found",
    "a_stale_read_from_a_deposed_leader_is_found_and_a_replay_injects_the_recorded_faults",
    "a_system_that_never_accepts_a_write_again_is_not_valid",
    "a_system_that_refuses_nearly_everything_gets_a_warning",
    "a_verdict_that_cannot_be_written_is_printed",
    "a_view_service_that_forgets_is_found",
    "a_wrong_password_or_port_is_named",
    "all_simulated_clocks_and_file_times_of_a_node_agree",
    "an_alarm_counts_as_the_first_line_and_without_a_newline",
    "an_interrupted_second_run_is_not_called_different",
    "an_operation_that_is_not_offered_is_named_and_counted_over_all_runs",
    "an_unsupported_restart_keeps_the_faults_and_the_data",
    "bodies_reach_peers_and_services_byte_for_byte_and_are_counted",
    "clients_read_their_own_writes_while_servers_die_and_restart",
    "clients_return_to_nodes_that_were_down",
    "crash_ends_a_check_that_hangs_or_prints_without_end",
    "crash_finds_other_failures_although_the_check_hangs",
    "crash_loses_a_large_write_in_groups",
    "fail_fast_lets_a_correct_system_run_to_its_end",
    "fail_fast_stops_at_an_alarm_or_a_crash_and_does_not_judge_reads_as_final",
    "faults_that_were_drawn_during_a_simulated_run_replay_exactly",
    "faults_hit_every_role_but_no_excluded_service",
    "a_service_is_restarted_and_gets_its_own_stop_signal",
    "the_compose_file_of_the_tutorial_is_valid_and_loses_writes_without_fsync",
    "a_compose_file_with_a_job_and_a_shared_volume_runs_simulated",
    "logs_are_limited_during_the_start_and_for_clients",
    "messages_of_peers_wait_for_init_ok",
    "redis_without_persistence_loses_messages",
    "replay_counts_each_anomaly_and_waits_for_all",
    "shrink_says_that_it_removed_nothing_if_the_failure_is_gone",
    "simulated_replicas_are_read_without_starting_another_client",
    "tests_of_one_program_in_one_store_keep_their_own_arguments",
    "the_bug_of_the_tutorial_is_found_and_its_fix_is_valid",
    "the_error_of_the_bank_in_the_tutorial_is_found_and_its_fix_is_valid",
    "the_etcd_client_logs_in",
    "the_first_node_sets_the_cluster_up_once_and_a_stopped_node_may_end_by_itself",
    "the_postgres_client_logs_in_with_every_method",
    "the_power_nemesis_aims_at_a_rare_fsync",
    "the_redis_client_follows_the_slots_of_a_cluster",
    "tidy_removes_a_whole_run_of_a_manifest_but_no_added_file",
    "two_runs_at_the_same_time_do_not_disturb_each_other",
    "what_fails_on_the_base_branch_too_does_not_count",
];

/// Tests that start a cluster, and wait for it most of the time.
const WAITING: &[&[Test]] = &[
    reactive::TESTS,
    deaths::TESTS,
    flaws::TESTS,
    foreign::TESTS,
    runs::TESTS,
    cases::TESTS,
    machines::TESTS,
    faulty_systems::TESTS,
    maelstrom::TESTS,
    maelstrom_protocol::TESTS,
    directories::TESTS,
    coverage::TESTS,
    foreign_logs::TESTS,
    images::TESTS,
    operator::TESTS,
    invariants::TESTS,
    fail_fast::TESTS,
    kafka::TESTS,
    builtin_clients::TESTS,
    library::TESTS,
    roles::TESTS,
    compose::TESTS,
    shop::TESTS,
    test_commands::TESTS,
];

/// Tests that keep a CPU busy, and whose result does not depend on how much of it they get.
const COMPUTING: &[&[Test]] = &[
    traced::TESTS,
    branches::TESTS,
    series::TESTS,
    search::TESTS,
    stalls::TESTS,
    combinations::TESTS,
    causality::TESTS,
    stale_reads::TESTS,
    reactive::SIMULATED,
    operated_raft::SIMULATED,
    flaws::SIMULATED,
    foreign::SIMULATED,
    runs::SIMULATED,
    cases::SIMULATED,
    machines::SIMULATED,
    faulty_systems::SIMULATED,
    maelstrom::SIMULATED,
    maelstrom_protocol::SIMULATED,
    directories::SIMULATED,
    coverage::SIMULATED,
    foreign_logs::SIMULATED,
    images::SIMULATED,
    invariants::SIMULATED,
    kafka::SIMULATED,
    watches::SIMULATED,
    operator::SIMULATED,
    builtin_clients::SIMULATED,
    roles::SIMULATED,
    compose::SIMULATED,
    test_commands::SIMULATED,
    debug::TESTS,
    builtin_processes::TESTS,
    crash::TESTS,
    crash::controls::TESTS,
    crash::reports::TESTS,
];

pub(crate) fn run() -> ExitCode {
    let mut arguments = Arguments::from_args();
    // Tests that this machine cannot run stay ignored in the full suite.
    arguments.include_ignored = false;
    let possible = arguments.list || is_possible();
    let confined =
        scenario::ALL.iter().map(|(name, _)| trial(Kind::Waiting, name, || scenario::confined(name)));
    let all = |kind, tests: &'static [&[Test]]| {
        tests.iter().copied().flatten().map(move |(name, test)| trial(kind, name, test))
    };
    let everywhere = confined.chain(all(Kind::Waiting, WAITING)).chain(all(Kind::Computing, COMPUTING));
    let everywhere = everywhere.map(|trial| {
        let is_left_out = LONG.contains(&trial.name()) && !skipped::is_full_suite();
        trial.with_ignored_flag(!possible || is_left_out)
    });
    let unprivileged = [
        (Kind::Waiting, runs::UNPRIVILEGED, arguments.list || runs::has_other_users()),
        // A simulation needs no device, only another user.
        (Kind::Computing, traced::UNPRIVILEGED, is_root() && skipped::is_full_suite()),
    ];
    let unprivileged = unprivileged.map(|(kind, (name, test), can_run)| {
        trial(kind, name, test).with_ignored_flag(!possible || !can_run)
    });
    let on_cluster = cluster::TESTS.map(|it| {
        let is_ignored = !skipped::is_full_suite()
            || !arguments.list && skipped::unless((it.is_possible)(), it.needs, it.name);
        trial(Kind::Computing, it.name, it.test).with_ignored_flag(is_ignored)
    });
    let trials: Vec<Trial> = everywhere.chain(unprivileged).chain(on_cluster).collect();
    for name in LONG {
        assert!(trials.iter().any(|trial| trial.name() == *name), "{name} is in LONG, but is no test");
    }
    // Each test has a thread, in which it waits for its turn.
    arguments.test_threads.get_or_insert(trials.len());
    libtest_mimic::run(&arguments, trials).exit_code()
}

fn trial(kind: Kind, name: &str, test: impl FnOnce() + Send + 'static) -> Trial {
    Trial::test(name, move || {
        kind.in_turn(test);
        Ok(())
    })
}

/// Prints on standard error what is missing, if anything is.
pub(crate) fn doctor() -> ExitCode {
    if let Err(error) = lab::check_namespaces() {
        eprintln!("{error}");
    }
    ExitCode::SUCCESS
}

fn is_possible() -> bool {
    let output = this_binary().arg(DOCTOR).output().expect("this binary can start itself");
    let missing = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "the doctor failed: {missing}");
    !skipped::unless(missing.is_empty(), "lab", format!("the tests with real processes: {}", missing.trim()))
}

/// This executable again.
pub(crate) fn this_binary() -> Command {
    Command::new("/proc/self/exe")
}

/// Whether root runs the tests. Only root can switch to another user.
pub(crate) fn is_root() -> bool {
    geteuid().is_root()
}
