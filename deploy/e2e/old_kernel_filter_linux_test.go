//go:build e2e

package e2e

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"dengbei/deploy/e2e/network"
)

// envOldKernel marks the test process that runs under the filter. The programs do not read it.
const envOldKernel = "DENGBEI_E2E_OLD_KERNEL"

// onOldKernel runs a test in a process of its own, in which it and all that it starts meet the system calls of Linux 4.19.
func onOldKernel(t *testing.T, test func(*testing.T)) {
	if os.Getenv(envOldKernel) == "1" {
		wantOldKernel(t)
		test(t)
		return
	}

	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.timeout=15m", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), envOldKernel+"=1", network.EnvPrograms+"="+filepath.Dir(programs.Dengbei))
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out

	started := make(chan error)
	go func() {
		runtime.LockOSThread() // and never unlocked, so no other test gets this thread
		err := emulateOldKernel()
		if err == nil {
			err = cmd.Start()
		}
		started <- err
	}()
	must(t, <-started)

	err := cmd.Wait()
	t.Log(out.String())
	must(t, err)
	if strings.Contains(out.String(), "--- SKIP") {
		t.SkipNow()
	}
}

// emulateOldKernel changes this thread and all that it starts.
func emulateOldKernel() error {
	const uname26 = 0x20000 // uname then says 2.6, the only older version that Linux offers: see personality(2)
	if _, _, errno := unix.Syscall(unix.SYS_PERSONALITY, uname26, 0, 0); errno != 0 {
		return os.NewSyscallError("personality", errno)
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return os.NewSyscallError("prctl", err)
	}

	filter := oldKernelFilter()
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if _, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0, uintptr(unsafe.Pointer(&program))); errno != 0 {
		return os.NewSyscallError("seccomp", errno)
	}
	return nil
}

func oldKernelFilter() []unix.SockFilter {
	const numberAt, argumentsAt = 0, 16 // see seccomp(2); all our architectures are little-endian
	load := func(at uint32) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: at}
	}
	skipUnless := func(test uint16, value uint32, count uint8) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_JMP | test | unix.BPF_K, K: value, Jf: count}
	}
	answer := func(errno unix.Errno) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(errno)}
	}
	invalid := func(call, argument uint32, test uint16, value uint32) []unix.SockFilter {
		return []unix.SockFilter{
			load(numberAt), skipUnless(unix.BPF_JEQ, call, 3),
			load(argumentsAt + 8*argument), skipUnless(test, value, 1), answer(unix.EINVAL),
		}
	}

	return slices.Concat(
		[]unix.SockFilter{
			load(numberAt),
			skipUnless(unix.BPF_JGT, unix.SYS_RSEQ, 1), answer(unix.ENOSYS), // rseq is the last call of 4.19
			skipUnless(unix.BPF_JEQ, unix.SYS_SYNCFS, 1), answer(0), // a filter can hide its errors only by leaving it out
		},
		invalid(unix.SYS_UTIMENSAT, 3, unix.BPF_JSET, unix.AT_EMPTY_PATH),
		invalid(unix.SYS_SOCKET, 2, unix.BPF_JEQ, unix.IPPROTO_MPTCP),
		invalid(unix.SYS_MADVISE, 2, unix.BPF_JGE, unix.MADV_COLD),
		invalid(unix.SYS_PRCTL, 0, unix.BPF_JEQ, unix.PR_SET_VMA),
		invalid(unix.SYS_MMAP, 3, unix.BPF_JSET, unix.MAP_DROPPABLE),
		[]unix.SockFilter{{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW}},
	)
}

// wantOldKernel checks that the emulation is in force.
func wantOldKernel(t *testing.T) {
	var system unix.Utsname
	must(t, unix.Uname(&system), unix.Syncfs(-1))
	release := unix.ByteSliceToString(system.Release[:])
	_, newCall := unix.PidfdOpen(-1, 0)
	newFlag := unix.UtimesNanoAt(-1, "", nil, unix.AT_EMPTY_PATH)

	if !strings.HasPrefix(release, "2.6.") || !errors.Is(newCall, unix.ENOSYS) || !errors.Is(newFlag, unix.EINVAL) {
		t.Fatalf("no old kernel: release %s, pidfd_open: %v, utimensat: %v", release, newCall, newFlag)
	}
}
