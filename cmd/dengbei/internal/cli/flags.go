package cli

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
)

// DayMillis reads a day in UTC+8 as milliseconds since 1970; empty is 0.
func DayMillis(flag, day string) (int64, error) {
	if day == "" {
		return 0, nil
	}
	t, err := time.ParseInLocation(time.DateOnly, day, term.ArchiveTime)
	if err != nil {
		return 0, term.Usage(message.New("usage.day", "value", fmt.Sprintf("%s %q", flag, day)))
	}
	return t.UnixMilli(), nil
}

// EndMillis reads a last day in UTC+8 as the instant at which it is over; empty is 0.
func EndMillis(flag, day string) (int64, error) {
	start, err := DayMillis(flag, day)
	if start == 0 || err != nil {
		return 0, err
	}
	return start + (24 * time.Hour).Milliseconds(), nil
}

// FormatDay is the inverse of DayMillis.
func FormatDay(millis int64) string {
	if millis == 0 {
		return ""
	}
	return time.UnixMilli(millis).In(term.ArchiveTime).Format(time.DateOnly)
}

// AddLevelFlag adds --level, whose value [ReadLevel] parses.
func AddLevelFlag(cmd *cobra.Command, level *string) {
	cmd.Flags().StringVar(level, "level", "local", "how fresh the answer must be: local, leader or linearizable")
}

// ReadLevel parses the value of --level.
func ReadLevel(s string) (nodepb.ReadLevel, error) {
	n, ok := nodepb.ReadLevel_value[strings.ToUpper(s)]
	if !ok {
		return 0, term.Usage(message.New("usage.level", "value", fmt.Sprintf("%q", s)))
	}
	return nodepb.ReadLevel(n), nil
}
