package sandbox

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	supervisorMark       = "DENGBEI_CONVERTER_MEMORY" // its value is the limit in bytes
	installationVariable = "DENGBEI_CONVERTER_INSTALLATION"
)

// SupervisorEnv returns the variables that make the running executable a supervisor. Its arguments are then the converter and that one's
// arguments. The converter may read the directory of its installation.
func SupervisorEnv(memoryBytes int64, installation string) []string {
	return []string{fmt.Sprint(supervisorMark, "=", memoryBytes), installationVariable + "=" + installation}
}

// Like the render worker's switch, this is not in main, so that every program with a node has it. Initialisation runs on one thread, which
// is the one that gets confined.
func init() {
	memoryBytes, err := strconv.ParseUint(os.Getenv(supervisorMark), 10, 64)
	if err != nil || len(os.Args) < 2 {
		return
	}
	if err := supervise(memoryBytes, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func supervise(memoryBytes uint64, command []string) error {
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0) // Linux should end the converter and not the node
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		_ = syscall.Kill(0, syscall.SIGKILL)
	}()
	if err := Confine(".", os.Getenv(installationVariable)); err != nil {
		return err
	}
	if err := limitOutput(); err != nil {
		return err
	}

	// The shell sets the limit, which would otherwise count this process's heap. It passes the arguments on without reading them.
	limited := fmt.Sprintf(`ulimit -d %d 2>/dev/null; exec "$0" "$@"`, memoryBytes>>10)
	state, err := run(append([]string{"/bin/sh", "-c", limited}, command...))
	if err != nil {
		return err
	}

	// At the limit, LibreOffice often crashes without a word.
	killed := state.Sys().(syscall.WaitStatus).Signal() == syscall.SIGKILL || state.ExitCode() == 128+int(syscall.SIGKILL)
	if killed || uint64(state.SysUsage().(*syscall.Rusage).Maxrss)<<10 > memoryBytes*2/3 {
		fmt.Println(ShortOfMemory)
	}
	if !state.Success() {
		return fmt.Errorf("%s", state)
	}
	return nil
}

// run runs a command to its end, without input.
func run(command []string) (*os.ProcessState, error) {
	null, err := os.Open(os.DevNull)
	if err != nil {
		return nil, err
	}
	defer null.Close()

	process, err := os.StartProcess(command[0], command, &os.ProcAttr{Files: []*os.File{null, os.Stdout, os.Stderr}})
	if err != nil {
		return nil, err
	}
	return process.Wait()
}

func limitOutput() error {
	for resource, limit := range map[int]uint64{unix.RLIMIT_FSIZE: MaxOutputBytes, unix.RLIMIT_CORE: 0} {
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
