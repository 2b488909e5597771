package doctor

import (
	"archive/zip"
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"runtime"
	"strings"
	"time"

	"dengbei/node/config"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/version"
)

// Support writes a ZIP file for whoever helps: findings, settings, metrics, and the end of log, which is a node's JSON lines or nil.
// If profile is not 0, the running node's CPU is sampled for that long, and its heap afterwards.
// It is made of what is known to be harmless, rather than of everything less the secrets: no file of the data directory gets into it.
func Support(ctx context.Context, w io.Writer, cfg config.Config, log io.Reader, profile time.Duration) error {
	var findings, settings strings.Builder
	fmt.Fprintln(&findings, "dengbei", version.String(), runtime.Version(), runtime.GOOS, runtime.GOARCH, runtime.NumCPU(), "processors")
	for _, f := range Examine(ctx, cfg) {
		fmt.Fprintf(&findings, "%s\t%s\t%s\n", f.Verdict, f.Check, f.Text)
	}
	for _, s := range cfg.Settings() {
		fmt.Fprintf(&settings, "%s: %s\n", s.Key, s.Value)
	}
	var metrics string
	err := ask(ctx, cfg, home(cfg), func(ctx context.Context, c *rpc.Client) error {
		r, err := c.Operation.Metrics(ctx, &nodepb.MetricsRequest{})
		metrics = r.GetText()
		return err
	})
	if err != nil {
		metrics = fmt.Sprintln("# none:", err)
	}
	files := [][2]string{{"doctor.txt", findings.String()}, {"settings.txt", settings.String()}, {"metrics.txt", metrics}}
	if log != nil {
		lines, err := harmless(ctx, log)
		if err != nil {
			return fmt.Errorf("--log: want a node's log, in lines of at most 1 MiB: %w", err)
		}
		files = append(files, [2]string{"log.txt", lines})
	}
	if profile != 0 {
		profiles, err := takeProfiles(ctx, cfg, profile)
		if err != nil {
			return fmt.Errorf("--profile: %w", err)
		}
		files = append(files, profiles...)
	}
	z := zip.NewWriter(w)
	for _, f := range files {
		part, err := z.CreateHeader(&zip.FileHeader{Name: f[0], Method: zip.Deflate, Modified: time.Now()})
		if err == nil {
			_, err = io.WriteString(part, f[1])
		}
		if err != nil {
			return err
		}
	}
	return errors.Join(z.Close(), ctx.Err())
}

// takeProfiles returns the names and contents of their files.
func takeProfiles(ctx context.Context, cfg config.Config, duration time.Duration) (files [][2]string, _ error) {
	seconds := uint32(min(max(math.Ceil(duration.Seconds()), 0), math.MaxUint32))
	err := askWithin(ctx, duration.Abs()+patience, cfg, home(cfg), func(ctx context.Context, c *rpc.Client) error {
		r, err := c.Operation.Profile(ctx, &nodepb.ProfileRequest{Seconds: seconds})
		files = [][2]string{{"cpu.pprof", string(r.GetCpu())}, {"heap.pprof", string(r.GetHeap())}, {"memory.txt", r.GetMemory()}}
		return err
	})
	return files, err
}

// frame is where in the program a stack trace has been.
var frame = regexp.MustCompile(`^\s+[\w./@!-]+\.go:\d+`)

// harmless keeps time, level and message of a log's last lines. Attributes and errors may name files of records.
func harmless(ctx context.Context, log io.Reader) (string, error) {
	const most = 20_000
	var kept []string
	lines := bufio.NewScanner(log)
	for lines.Buffer(nil, 1<<20); ctx.Err() == nil && lines.Scan(); kept = kept[max(0, len(kept)-most):] {
		var entry struct{ Time, Level, Msg string }
		if json.Unmarshal(lines.Bytes(), &entry) == nil && entry.Msg != "" {
			message, _, _ := strings.Cut(entry.Msg, ": ") // libraries put their errors there
			kept = append(kept, fmt.Sprintf("%.40s %.10s %.200q\n", entry.Time, entry.Level, message))
		} else if at := frame.Find(lines.Bytes()); at != nil {
			kept = append(kept, fmt.Sprintf("%.200s\n", at))
		}
	}
	return strings.Join(kept, ""), lines.Err()
}
