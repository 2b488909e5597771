package render

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"dengbei/node/internal/host/diskspace"
)

// A converter is started by a supervisor: the running executable with an environment mark. The supervisor confines the converter, and ends
// all its processes when the node closes the supervisor's standard input, as it also does by dying.

const supervisorMark = "DENGBEI_CONVERTER_MEMORY" // its value is the limit in bytes

// Like the worker's switch, this is not in main, so that every program with a node has it. Initialisation runs on one thread, which is the
// one that gets confined.
func init() {
	memoryBytes, err := strconv.ParseUint(os.Getenv(supervisorMark), 10, 64)
	if err != nil || len(os.Args) < 2 {
		return
	}
	if err := supervise(memoryBytes, os.Args[1], os.Args[2:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// runConfined runs a program in dir until it ends, or ctx does.
func runConfined(ctx context.Context, dir string, memoryBytes int64, program string, args []string) (ended outcome, _ error) {
	self, err := executable()
	if err != nil {
		return ended, err
	}
	cmd := exec.CommandContext(ctx, self, append([]string{program}, args...)...)
	cmd.Args[0], cmd.Dir = "dengbei-convert", dir
	cmd.Env = []string{
		fmt.Sprint(supervisorMark, "=", memoryBytes), "PATH=" + installation(program) + "/bin:/usr/local/bin:/usr/bin:/bin", "LANG=C.UTF-8", "HOME=" + dir, "TMPDIR=" + dir,
		fmt.Sprintf("JAVA_OPTS=-Xmx%dm -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData -Djava.io.tmpdir=. -Duser.home=.", memoryBytes>>21),
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	var output tailWriter
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &output, &output, time.Second
	cmd.Cancel = func() error { killGroup(cmd.Process); return nil }
	if _, err := cmd.StdinPipe(); err != nil { // Wait closes it
		return ended, err
	}
	if err := cmd.Start(); err != nil {
		return ended, err
	}
	done := make(chan error)
	go func() { done <- cmd.Wait() }()
	// A converter deletes its temporary files when it fails, so the disk is watched while it runs.
	for running := true; running; ended.diskFull = ended.diskFull || diskFull(dir) {
		select {
		case err = <-done:
			running = false
		case <-time.After(5 * time.Millisecond):
		}
	}
	killGroup(cmd.Process) // what the program has left running
	state := cmd.ProcessState
	if state == nil {
		return ended, err
	}
	ended.failed, ended.output = !state.Success(), string(output.text)
	return ended, nil
}

func diskFull(dir string) bool {
	const minFreeBytes = 1 << 20
	disk, err := diskspace.Of(dir)
	return err == nil && (disk.NoInodes || disk.UsedBytes > 0 && disk.FreeBytes < minFreeBytes) // some file systems report no size
}

// tailWriter keeps the end of what is written to it.
type tailWriter struct{ text []byte }

func (w *tailWriter) Write(b []byte) (int, error) {
	const maxBytes = 256 << 10
	w.text = append(w.text[max(0, len(w.text)-maxBytes):], b...)
	return len(b), nil
}

// installation returns the directory that has a program with its libraries.
func installation(program string) string {
	dir := filepath.Dir(program)
	if filepath.Base(dir) == "program" { // LibreOffice as its makers package it, in /opt
		return filepath.Dir(dir)
	}
	for prefix := dir; prefix != filepath.Dir(prefix); prefix = filepath.Dir(prefix) {
		if _, err := os.Stat(filepath.Join(prefix, "conda-meta")); err == nil {
			return prefix
		}
	}
	return dir
}

func supervise(memoryBytes uint64, program string, args []string) error {
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0) // Linux should end the converter and not the node
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		_ = syscall.Kill(0, syscall.SIGKILL)
	}()
	if err := confine(".", installation(program)); err != nil {
		return err
	}
	if err := limitOutput(); err != nil {
		return err
	}
	// The shell sets the limit, which would otherwise count this process's heap. It passes the arguments on without reading them.
	limited := fmt.Sprintf(`ulimit -d %d 2>/dev/null; exec "$0" "$@"`, memoryBytes>>10)
	cmd := exec.Command("/bin/sh", append([]string{"-c", limited, program}, args...)...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	err := cmd.Run()
	if state := cmd.ProcessState; state != nil { // at the limit, LibreOffice often crashes without a word
		killed := state.Sys().(syscall.WaitStatus).Signal() == syscall.SIGKILL || state.ExitCode() == 128+int(syscall.SIGKILL)
		if killed || uint64(state.SysUsage().(*syscall.Rusage).Maxrss)<<10 > memoryBytes*2/3 {
			fmt.Println(shortOfMemory)
		}
	}
	return err
}

// confinedStart is [exec.Cmd.Start] for a program of the viewer, confined like a converter. One that the operator has installed outside the
// system's directories may need files anywhere, and is not. Ours has all its files beside it.
func confinedStart(cmd *exec.Cmd, program, workDir string) (err error) {
	program, _ = filepath.EvalSymlinks(program)
	isOfSystem := strings.HasPrefix(program, "/usr/") || strings.HasPrefix(program, "/opt/libreoffice")
	if !isOfSystem && filepath.Base(program) != PPOCRProgram {
		return cmd.Start()
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		runtime.LockOSThread() // and never unlocked, so the confined thread ends here
		if err = confine(workDir, installation(program), os.Getenv("TESSDATA_PREFIX")); err == nil {
			err = cmd.Start()
		}
	})
	wg.Wait()
	return err
}

func memoryFile() (*os.File, error) {
	fd, err := unix.MemfdCreate("image", unix.MFD_CLOEXEC)
	return os.NewFile(uintptr(fd), "image"), os.NewSyscallError("memfd_create", err)
}

// confine restricts this thread and all that it starts. It needs neither privileges nor namespaces, which the service does not have.
func confine(workDir string, readable ...string) error {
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

func limitOutput() error {
	for resource, limit := range map[int]uint64{unix.RLIMIT_FSIZE: maxOutputBytes, unix.RLIMIT_CORE: 0} {
		var old unix.Rlimit
		err := unix.Prlimit(0, resource, nil, &old)
		if limit = min(limit, old.Max); err == nil {
			err = unix.Prlimit(0, resource, &unix.Rlimit{Cur: limit, Max: limit}, nil)
		}
		if err != nil {
			return fmt.Errorf("set limits: %w", err)
		}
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
	java, _ := filepath.Glob("/etc/java*") // the pattern is valid
	return append(java,
		"/usr", "/bin", "/lib", "/lib64", "/proc", "/sys", "/dev/urandom", "/var/cache/fontconfig", "/var/lib/ghostscript", "/var/lib/libreoffice",
		"/var/spool/libreoffice", "/etc/fonts", "/etc/ghostscript", "/etc/libreoffice", "/etc/ld.so.cache", "/etc/localtime", "/etc/nsswitch.conf",
		"/etc/passwd", "/etc/group", "/etc/papersize",
	)
}

// landlockVersion is 0 if this process cannot use Landlock.
func landlockVersion() int {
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
	switch version := landlockVersion(); {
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
