// Runs a command without the system calls that tribunal uses and Docker's default seccomp profile denies.

#define _GNU_SOURCE
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define NAMESPACES (CLONE_NEWCGROUP | CLONE_NEWIPC | CLONE_NEWNET | CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWUSER | CLONE_NEWUTS)

#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define ALLOW BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)
#define FAIL(error) BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | (error))
// Skips this many instructions unless the comparison holds.
#define IF(comparison, value, instructions) BPF_JUMP(BPF_JMP | (comparison) | BPF_K, value, 0, instructions)
#define DENY(call) IF(BPF_JEQ, SYS_##call, 1), FAIL(EPERM)

static struct sock_filter filter[] = {
    LOAD(nr),
    DENY(unshare), DENY(setns), DENY(sethostname),
    DENY(mount), DENY(umount2), DENY(pivot_root), DENY(open_tree), DENY(move_mount), DENY(mount_setattr),
    DENY(fsopen), DENY(fsconfig), DENY(fsmount), DENY(fspick),
    DENY(kcmp), DENY(pidfd_getfd), DENY(io_uring_setup),
    // A filter cannot read the flags of clone3. With ENOSYS, the C library falls back to clone.
    IF(BPF_JEQ, SYS_clone3, 1), FAIL(ENOSYS),
    IF(BPF_JEQ, SYS_clone, 4), LOAD(args[0]), IF(BPF_JSET, NAMESPACES, 1), FAIL(EPERM), ALLOW,
    IF(BPF_JEQ, SYS_personality, 3), LOAD(args[0]), IF(BPF_JEQ, ADDR_NO_RANDOMIZE, 1), FAIL(EPERM),
    ALLOW,
};

int main(int count, char **words) {
    if (count < 2) {
        fputs("usage: like-container PROGRAM [ARGUMENT..]\n", stderr);
        return 2;
    }
    struct sock_fprog program = {sizeof filter / sizeof *filter, filter};
    if (prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) != 0) {
        perror("seccomp");
        return 1;
    }
    execvp(words[1], words + 1);
    perror(words[1]);
    return 127;
}
