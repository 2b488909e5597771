//go:build e2e

package compat

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The programs are asked from outside, because where their commands are declared differs between versions. Cobra's hidden command
// __complete parses a command line without running it.

type commandFlag struct {
	name, shorthand string
	takesValue      bool
}

// help is what the help of one command says.
type help struct {
	depth    int // number of words in the command's path
	aliases  []string
	commands []string
	flags    []commandFlag
}

var (
	usageLine   = regexp.MustCompile(`(?m)^Usage:\n  \S+((?: [a-z][a-z0-9-]*)*)(?: |$)`)
	section     = regexp.MustCompile(`(?m)^(Aliases|Available Commands|Flags|Global Flags):\n((?:.+\n)+)`)
	commandLine = regexp.MustCompile(`(?m)^  (\S+)`)
	flagLine    = regexp.MustCompile(`(?m)^  (?:-(\w), |    )?--([a-z0-9-]+)( \S)?`)
	refusedFlag = regexp.MustCompile(`invalid argument ".*" for "(?:-\w, )?--([a-z0-9-]+)" flag`)
)

// ask returns all that a program prints. Thousands of starts are most of this test's cost, so they run without garbage collection.
func ask(program string, args ...string) (string, error) {
	cmd := exec.Command(program, args...)
	cmd.Env = append(os.Environ(), "GOGC=off", "GOMAXPROCS=1")
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return string(out), err
}

func readHelp(program string, path []string) (help, error) {
	text, err := ask(program, append(slices.Clone(path), "--help")...)
	if err != nil {
		return help{}, err
	}
	usage := usageLine.FindStringSubmatch(text)
	if usage == nil {
		return help{}, fmt.Errorf("the help of %v has no usage line", path)
	}
	h := help{depth: len(strings.Fields(usage[1]))}
	for _, s := range section.FindAllStringSubmatch(text, -1) {
		switch s[1] {
		case "Aliases":
			h.aliases = strings.Split(strings.TrimSpace(s[2]), ", ")[1:]
		case "Available Commands":
			for _, m := range commandLine.FindAllStringSubmatch(s[2], -1) {
				h.commands = append(h.commands, m[1])
			}
		default:
			h.flags = append(h.flags, parseFlags(s[2])...)
		}
	}
	return h, nil
}

func parseFlags(text string) (flags []commandFlag) {
	for _, m := range flagLine.FindAllStringSubmatch(text, -1) {
		flags = append(flags, commandFlag{name: m[2], shorthand: m[1], takesValue: m[3] != ""})
	}
	return flags
}

// samples are flag values, the hardest to accept first. The first that a release accepts stands for the flag's type: any text, a
// comma-separated list, float, int64, int32, uint64, uint32, duration, bool, a name with a value.
var samples = []string{`a"b`, "a,b", "-1.5", "-9000000000", "-1", "9000000000", "7", "1h", "true", "a=b"}

// parse has the program parse a command line. It returns the flags that may be given once more, or why it refuses the line.
func parse(program string, path, args []string) (repeatable []string, refusal string, err error) {
	out, err := ask(program, slices.Concat([]string{"__complete"}, path, args, []string{"--"})...)
	for line := range strings.Lines(out) {
		if name, ok := strings.CutPrefix(strings.Fields(line + " .")[0], "--"); ok {
			repeatable = append(repeatable, name)
		} else if strings.Contains(line, "[Error]") {
			_, refusal, _ = strings.Cut(strings.TrimSpace(line), "]: ")
			return nil, refusal + ".", err
		}
	}
	return repeatable, "", err
}

// commandChecker compares the commands of two versions of a program.
type commandChecker struct {
	old, current    string
	commands, flags int
	findings        []string
}

func (c *commandChecker) found(path []string, format string, args ...any) {
	c.findings = append(c.findings, strings.Join(path, " ")+": "+fmt.Sprintf(format, args...))
}

// walk checks a released command and those below it.
func (c *commandChecker) walk(path []string) error {
	was, err := readHelp(c.old, path)
	if err != nil {
		return err
	}
	c.commands++
	is, err := readHelp(c.current, path)
	if err != nil || is.depth != was.depth { // an unknown command gets the help of its parent
		c.found(path, "command removed")
		return nil
	}
	for _, alias := range was.aliases {
		if h, err := readHelp(c.current, append(slices.Clone(path[:len(path)-1]), alias)); err != nil || h.depth != was.depth {
			c.found(path, "alias %s removed", alias)
		}
	}
	if err := c.compareFlags(path, was.flags, is.flags); err != nil {
		return err
	}
	for _, name := range was.commands {
		if err := c.walk(append(slices.Clone(path), name)); err != nil {
			return err
		}
	}
	return nil
}

func (c *commandChecker) compareFlags(path []string, was, is []commandFlag) error {
	was = slices.DeleteFunc(was, func(f commandFlag) bool { return f.name == "help" || f.name == "version" }) // they end the completion
	c.flags += len(was)
	for _, f := range was {
		if i := slices.IndexFunc(is, func(g commandFlag) bool { return g.name == f.name }); i >= 0 {
			if is[i].takesValue != f.takesValue {
				c.found(path, "--%s changed in whether it takes a value", f.name)
			}
			if f.shorthand != "" && is[i].shorthand != f.shorthand {
				c.found(path, "-%s is no longer short for --%s", f.shorthand, f.name)
			}
		}
	}
	args, repeatable, err := c.acceptedLine(path, was)
	if err != nil {
		return err
	}
	still, refusal, err := parse(c.current, path, args)
	if refusal != "" {
		c.found(path, "%s", refusal)
		return nil
	}
	for _, name := range repeatable {
		if !slices.Contains(still, name) {
			c.found(path, "--%s can no longer be repeated", name)
		}
	}
	return err
}

// acceptedLine returns arguments that set every flag and that the release accepts.
func (c *commandChecker) acceptedLine(path []string, flags []commandFlag) (args, repeatable []string, err error) {
	sample := map[string]int{}
	for {
		args = nil
		for _, f := range flags {
			if f.takesValue {
				args = append(args, "--"+f.name+"="+samples[sample[f.name]])
			} else {
				args = append(args, "--"+f.name+"=true")
			}
		}
		repeatable, refusal, err := parse(c.old, path, args)
		if err != nil || refusal == "" {
			return args, repeatable, err
		}
		m := refusedFlag.FindStringSubmatch(refusal)
		if m == nil || sample[m[1]] == len(samples)-1 {
			return nil, nil, fmt.Errorf("the release accepts no sample for %v: %s", path, refusal)
		}
		sample[m[1]]++
	}
}

func TestCommands(t *testing.T) {
	t.Parallel()
	pack := filepath.Join(t.TempDir(), "dengbei-pack")
	mustOutput(t, current.src, "go", "build", "-o", pack, "./cmd/dengbei-pack")
	for _, program := range []string{current.program("dengbei"), pack} {
		name := filepath.Base(program)
		c := commandChecker{old: newest.program(name), current: program}
		check(t, c.walk(nil))
		for _, f := range c.findings {
			t.Errorf("%s %s", name, f)
		}
		if c.flags == 0 {
			t.Errorf("no flag was read from the help of %s", name)
		}
		t.Logf("%s: %d commands, %d flags", name, c.commands, c.flags)
	}
}

// TestVerifierFlags is apart because dengbei-verify does not use cobra. It reads flags in order and stops at --help.
func TestVerifierFlags(t *testing.T) {
	t.Parallel()
	flags := parseFlags(mustOutput(t, "", newest.program("dengbei-verify"), "--help"))
	if len(flags) == 0 {
		t.Fatal("no flag was read from the help")
	}
	for _, f := range flags {
		args := []string{"--" + f.name}
		if f.takesValue {
			args = append(args, "en") // a language, and a file name
		}
		if _, err := output("", current.program("dengbei-verify"), append(args, "--help")...); err != nil {
			t.Error(err)
		}
	}
	if _, err := output("", current.program("dengbei-verify"), "--never-released", "--help"); err == nil {
		t.Error("an unknown flag is accepted, so this test shows nothing")
	}
}

func TestCommandCheckerFindsBreaks(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	mustOutput(t, "", "go", "build", "-o", dir+"/", "./testdata/before", "./testdata/after")
	c := commandChecker{old: dir + "/before", current: dir + "/after"}
	check(t, c.walk(nil))
	want := []string{
		"alias: alias other removed",
		"command: command removed",
		"flag: unknown flag: --x",
		`narrower: invalid argument "9000000000"`,
		`number: invalid argument "a\"b"`,
		"repeated: --x can no longer be repeated",
		"shorthand: -x is no longer short for --x",
		"switch: --x changed in whether it takes a value",
	}
	if !slices.EqualFunc(c.findings, want, strings.HasPrefix) {
		t.Errorf("findings:\n%s\nwant:\n%s", strings.Join(c.findings, "\n"), strings.Join(want, "\n"))
	}
}
