package agent

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"
	"unicode"

	"go.yaml.in/yaml/v3"

	"dengbei/cmd/dengbei/internal/cases"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
	"dengbei/registry/text/typed"
)

// ErrConfig is matched by what [Load] finds wrong with a configuration.
var ErrConfig = errors.New("invalid configuration of the agent")

// Config is the agent's configuration file. Relative paths are relative to the file's directory.
type Config struct {
	// Node is the peer port of the centre's node, host:port. Required.
	Node string `yaml:"node"`

	// Credential is the directory with the unit's credential. Required.
	Credential string `yaml:"credential"`

	// State is the directory of the agent's journal, with receipts and certificates, and of dumps until they are registered. Required.
	State string `yaml:"state"`

	// AlarmAfter is how long after it was due a run counts as missed. Default 12h.
	AlarmAfter time.Duration `yaml:"alarm_after"`

	// Jobs say what is handed in. At least one.
	Jobs []Job `yaml:"jobs"`
}

// Job is one thing that is handed in regularly: a watched folder, a database, the result of an export command, or the cases of a system.
type Job struct {
	// Name is the job's name for ever: its journal lies under it. Letters, digits, - and _.
	Name string `yaml:"name"`

	// Folder is watched: each folder in it becomes a record of its own once it is complete.
	Folder string `yaml:"folder"`
	// Unchanged is how long nothing may have changed in such a folder before it counts as complete. Default 10m.
	Unchanged time.Duration `yaml:"unchanged"`
	// Marker is the name of a file whose presence says that a folder is complete; then time alone does not. It is handed in with the others.
	Marker string `yaml:"marker"`

	// Postgres or MySQL is the database of which each run makes a dump.
	Postgres *Postgres `yaml:"postgres"`
	MySQL    *MySQL    `yaml:"mysql"`
	// Export is a program of which each run makes the dump.
	Export *Export `yaml:"export"`

	// Cases is the port on which a system posts its cases.
	Cases *cases.Config `yaml:"cases"`

	// Series is the unit's series that the deliveries are versions of. Default: for dumps the job's name; for a watched folder none,
	// because its folders are different records, and old versions may expire.
	Series string `yaml:"series"`

	// Every is the time between two runs, at least 10s. Default for folders: 1m.
	Every time.Duration `yaml:"every"`
	// Daily is the time of day of the only run, as 02:30, in Asia/Shanghai.
	Daily string `yaml:"daily"`

	// As the flags of "dengbei submit" have them.
	Columns  string            `yaml:"columns"`
	Class    string            `yaml:"class"`
	Opening  string            `yaml:"opening"`
	Secrecy  string            `yaml:"secrecy"`
	Batch    string            `yaml:"batch"`
	Metadata map[string]string `yaml:"metadata"`

	// Statement tells the officer why files that seem classified are not. Without one, a folder or dump with such a file is kept
	// back. StopOnSecrecy keeps it back even then.
	Statement     string `yaml:"statement"`
	StopOnSecrecy bool   `yaml:"stop_on_secrecy"`
}

func (j *Job) series() string {
	if j.Series == "" && j.Folder == "" && j.Cases == nil {
		return j.Name
	}
	return j.Series
}

const maxConfigBytes = 1 << 20

// Load reads and checks a configuration. What is wrong matches [ErrConfig], and each finding names its line.
func Load(path string) (*Config, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxConfigBytes+1))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	if len(b) > maxConfigBytes {
		return nil, fmt.Errorf("%s: %w: longer than %d bytes", path, ErrConfig, maxConfigBytes)
	}
	c, err := parse(b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %w", path, ErrConfig, err)
	}
	dir, err := filepath.Abs(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	paths := []*string{&c.Credential, &c.State}
	for i := range c.Jobs {
		j := &c.Jobs[i]
		paths = append(paths, &j.Folder, &j.Columns)
		if j.Postgres != nil {
			paths = append(paths, &j.Postgres.Passfile)
		}
		if j.MySQL != nil {
			paths = append(paths, &j.MySQL.Options)
		}
		if j.Export != nil {
			paths = append(paths, j.Export.paths()...)
		}
		if j.Cases != nil {
			paths = append(paths, j.Cases.Paths()...)
		}
	}
	for _, p := range paths {
		if strings.ContainsFunc(*p, func(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp) }) { // as in "D:\new"
			return nil, fmt.Errorf("%s: %w: %q: %w", path, ErrConfig, *p, message.New("agent.backslash"))
		}
		if *p != "" && !filepath.IsAbs(*p) {
			*p = filepath.Join(dir, *p)
		}
	}
	return c, nil
}

// parse reads a configuration, fills in defaults and reports everything that is wrong with it.
func parse(b []byte) (*Config, error) {
	b, ok := decode(b)
	if !ok {
		return nil, message.New("agent.encoding")
	}
	c, err := parseUTF8(b)
	if err != nil { // only then, because full-width signs in a valid file may belong to a command
		narrowed, _ := typed.YAML(b)
		c, err = parseUTF8([]byte(narrowed))
	}
	if errors.Is(err, io.EOF) {
		return nil, message.New("agent.empty")
	}
	return c, message.ExplainYAML(err)
}

func parseUTF8(b []byte) (*Config, error) {
	c := Config{AlarmAfter: 12 * time.Hour}
	dec := yaml.NewDecoder(bytes.NewReader(b))
	dec.KnownFields(true)
	if err := dec.Decode(&c); err != nil {
		return nil, err
	}
	var root yaml.Node
	if err := yaml.Unmarshal(b, &root); err != nil {
		return nil, err
	}
	f := &findings{root: root.Content[0]}
	c.check(f)
	return &c, errors.Join(f.all...)
}

// findings collects what is wrong, each with its line.
type findings struct {
	root *yaml.Node
	all  []error
}

// add reports a value by its place: keys of mappings and ordinals of lists.
func (f *findings) add(text string, place ...any) {
	node, line := f.root, f.root.Line
	for _, step := range place {
		var next *yaml.Node
		switch step := step.(type) {
		case int:
			if node.Kind == yaml.SequenceNode && step < len(node.Content) {
				next = node.Content[step]
				line = next.Line
			}
		case string:
			for i := 0; node.Kind == yaml.MappingNode && i+1 < len(node.Content); i += 2 {
				if node.Content[i].Value == step {
					next, line = node.Content[i+1], node.Content[i].Line
				}
			}
		}
		if next == nil {
			break // it is missing: the line of what lacks it
		}
		node = next
	}
	f.all = append(f.all, fmt.Errorf("line %d: %s", line, text))
}

// jobName takes milliseconds to compile, which no other command should wait for.
var jobName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[\pL\pN][\pL\pN_-]{0,63}$`) })

func (c *Config) check(f *findings) {
	if _, _, err := net.SplitHostPort(c.Node); err != nil {
		f.add(fmt.Sprintf("node %q: want the HOST:PORT of the centre's node", c.Node), "node")
	}
	if c.Credential == "" {
		f.add("credential is missing: name the directory with the unit's credential", "credential")
	}
	if c.State == "" {
		f.add("state is missing: name a directory for the journal, the receipts and the certificates", "state")
	}
	if c.AlarmAfter <= 0 {
		f.add(fmt.Sprintf("alarm_after %s: want a time such as 12h", c.AlarmAfter), "alarm_after")
	}
	if len(c.Jobs) == 0 {
		f.add("jobs are missing: say what is handed in", "jobs")
	}
	names, series := map[string]bool{}, map[string]string{}
	for i := range c.Jobs {
		c.Jobs[i].check(func(text string, place ...any) { f.add(text, append([]any{"jobs", i}, place...)...) })
		if name := c.Jobs[i].Name; names[name] {
			f.add(fmt.Sprintf("name %q stands twice: each job has a journal of its own", name), "jobs", i, "name")
		}
		names[c.Jobs[i].Name] = true
		if name := c.Jobs[i].series(); name != "" {
			if other, ok := series[name]; ok && other != c.Jobs[i].Name {
				f.add(fmt.Sprintf("series %q is that of job %q too: the versions of one would let those of the other expire", name, other), "jobs", i, "series")
			}
			series[name] = c.Jobs[i].Name
		}
	}
}

func (j *Job) check(add func(text string, place ...any)) {
	if !jobName().MatchString(j.Name) {
		add(fmt.Sprintf("name %q: want letters, digits, - and _, at most 64", j.Name), "name")
	}
	sources := 0
	for _, is := range []bool{j.Folder != "", j.Postgres != nil, j.MySQL != nil, j.Export != nil, j.Cases != nil} {
		if is {
			sources++
		}
	}
	if sources != 1 {
		add(fmt.Sprintf("job %q: give one of folder, postgres and mysql, or export, or cases", j.Name))
	}
	if j.Cases != nil {
		j.checkCases(add)
	}
	if j.Folder == "" && (j.Unchanged != 0 || j.Marker != "") {
		add("unchanged and marker are for folders")
	}
	if strings.ContainsAny(j.Marker, `/\`) {
		add(fmt.Sprintf("marker %q: want the name of a file, without a path", j.Marker), "marker")
	}
	if j.Folder != "" && j.Unchanged == 0 {
		j.Unchanged = 10 * time.Minute
	}
	if j.Folder != "" && j.Every == 0 && j.Daily == "" {
		j.Every = time.Minute
	}
	if j.Unchanged < 0 {
		add(fmt.Sprintf("unchanged %s is negative", j.Unchanged), "unchanged")
	}
	switch {
	case (j.Every != 0) == (j.Daily != ""):
		add(fmt.Sprintf("job %q: give every or daily", j.Name))
	case j.Daily != "":
		if _, err := time.Parse(timeOfDay, j.Daily); err != nil {
			add(fmt.Sprintf("daily %q: want a time of day such as 02:30", j.Daily), "daily")
		}
	case j.Every < 10*time.Second:
		add(fmt.Sprintf("every %s: want at least 10s", j.Every), "every")
	}
	if j.Postgres != nil {
		j.Postgres.check(add)
	}
	if j.MySQL != nil {
		j.MySQL.check(add)
	}
	if j.Export != nil {
		j.Export.check(add)
	}
	if _, err := intake.Statement(j.Statement); err != nil {
		add(err.Error(), "statement")
	}
	if j.Series != "" && intake.CheckSeries(j.Series) != nil {
		add(fmt.Sprintf("series %q: want letters, digits, - and _, at most 64", j.Series), "series")
	}
}

func (j *Job) checkCases(add func(text string, place ...any)) {
	if j.Every != 0 || j.Daily != "" || j.Series != "" || j.Columns != "" {
		add("every, daily, series and columns are not for cases, which have a period")
	}
	j.Every, j.Daily = time.Minute, "" // how often it notes that it runs
	j.Cases.Check(func(text, key string) { add(text, "cases", key) })
}
