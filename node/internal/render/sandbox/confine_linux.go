package sandbox

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Confine restricts this thread and all that it starts. It needs neither privileges nor namespaces, which the service does not have.
func Confine(workDir string, readable ...string) error {
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("give up privileges: %w", err)
	}
	if err := restrictFiles(workDir, readable); err != nil {
		return fmt.Errorf("restrict files: %w", err)
	}
	if err := restrictCalls(); err != nil {
		return fmt.Errorf("turn off the network: %w", err)
	}
	return nil
}

// restrictCalls forbids connecting to anything, reaching into its parent, and leaving the process group.
// LibreOffice does not start unless it can listen on a local socket.
func restrictCalls() error {
	arch, ok := map[string]uint32{
		"amd64": unix.AUDIT_ARCH_X86_64, "arm64": unix.AUDIT_ARCH_AARCH64, "loong64": unix.AUDIT_ARCH_LOONGARCH64, "riscv64": unix.AUDIT_ARCH_RISCV64,
	}[runtime.GOARCH]
	if !ok {
		return fmt.Errorf("not supported on %s", runtime.GOARCH)
	}
	const numberAt, archAt, firstArgumentAt, x32 = 0, 4, 16, 0x40000000 // see seccomp(2)
	load := func(at uint32) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: at}
	}
	skip := func(test uint16, value uint32, ifTrue, ifFalse uint8) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_JMP | test | unix.BPF_K, K: value, Jt: ifTrue, Jf: ifFalse}
	}
	allow := unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW}
	deny := unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EACCES)}
	filter := []unix.SockFilter{load(archAt), skip(unix.BPF_JEQ, arch, 1, 0), deny, load(numberAt), skip(unix.BPF_JGE, x32, 0, 1), deny}
	for _, call := range []uint32{unix.SYS_CONNECT, unix.SYS_IO_URING_SETUP, unix.SYS_PTRACE, unix.SYS_SETSID, unix.SYS_SETPGID,
		unix.SYS_PROCESS_VM_READV, unix.SYS_PROCESS_VM_WRITEV, unix.SYS_PIDFD_GETFD} {
		filter = append(filter, skip(unix.BPF_JEQ, call, 0, 1), deny)
	}
	filter = append(filter, skip(unix.BPF_JEQ, unix.SYS_SOCKET, 0, 3), load(firstArgumentAt), skip(unix.BPF_JEQ, unix.AF_UNIX, 1, 0), deny, allow)
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if _, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program))); errno != 0 {
		return errno
	}
	return nil
}

// systemFiles are what converters read: programs, libraries, fonts and their settings. Neither the node's data nor its configuration is among them.
func systemFiles() []string {
	var java []string
	settings, _ := os.ReadDir("/etc") // without it, only Java fails
	for _, entry := range settings {
		if strings.HasPrefix(entry.Name(), "java") {
			java = append(java, "/etc/"+entry.Name())
		}
	}

	return append(java,
		"/usr", "/bin", "/lib", "/lib64", "/proc", "/sys", "/dev/urandom", "/var/cache/fontconfig", "/var/lib/ghostscript", "/var/lib/libreoffice",
		"/var/spool/libreoffice", "/etc/fonts", "/etc/ghostscript", "/etc/libreoffice", "/etc/ld.so.cache", "/etc/localtime", "/etc/nsswitch.conf",
		"/etc/passwd", "/etc/group", "/etc/papersize",
	)
}

// LandlockVersion is 0 if this process cannot use Landlock.
func LandlockVersion() int {
	version, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0, unix.LANDLOCK_CREATE_RULESET_VERSION)
	if errno != 0 {
		return 0
	}
	return int(version)
}

// restrictFiles leaves the working directory and the system's files, if the kernel has Landlock. See landlock(7).
func restrictFiles(workDir string, readable []string) error {
	const (
		read  = unix.LANDLOCK_ACCESS_FS_READ_FILE | unix.LANDLOCK_ACCESS_FS_EXECUTE
		write = unix.LANDLOCK_ACCESS_FS_WRITE_FILE
		all   = read | write | unix.LANDLOCK_ACCESS_FS_REMOVE_DIR | unix.LANDLOCK_ACCESS_FS_REMOVE_FILE | unix.LANDLOCK_ACCESS_FS_MAKE_DIR |
			unix.LANDLOCK_ACCESS_FS_MAKE_REG | unix.LANDLOCK_ACCESS_FS_MAKE_SYM
	)
	handled := uint64(all)
	switch version := LandlockVersion(); {
	case version == 0:
		return nil
	case version >= 3:
		handled |= unix.LANDLOCK_ACCESS_FS_REFER | unix.LANDLOCK_ACCESS_FS_TRUNCATE
	}
	rules, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, uintptr(unsafe.Pointer(&handled)), unsafe.Sizeof(handled), 0)
	if errno != 0 {
		return errno
	}
	defer unix.Close(int(rules))
	allowed := map[string]uint64{workDir: handled, "/dev/null": read | write}
	allowed["/tmp"] |= unix.LANDLOCK_ACCESS_FS_REMOVE_FILE // LibreOffice's socket
	for _, path := range append(systemFiles(), readable...) {
		allowed[path] |= read
	}
	for path, access := range allowed {
		fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC, 0)
		if err != nil {
			continue // this system does not have it
		}
		rule := unix.LandlockPathBeneathAttr{Allowed_access: access, Parent_fd: int32(fd)}
		_, _, errno := unix.Syscall6(unix.SYS_LANDLOCK_ADD_RULE, rules, unix.LANDLOCK_RULE_PATH_BENEATH, uintptr(unsafe.Pointer(&rule)), 0, 0, 0)
		if unix.Close(fd); errno != 0 {
			return fmt.Errorf("%s: %w", path, errno)
		}
	}
	if _, _, errno := unix.Syscall(unix.SYS_LANDLOCK_RESTRICT_SELF, rules, 0, 0); errno != 0 {
		return errno
	}
	return nil
}
