package item

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestPageFlagsTakeTheirFiles(t *testing.T) {
	const refused = "refused"
	for line, want := range map[string]string{
		"ID a b":                                " 0",
		"ID":                                    refused,
		"ID a --replace-page 2":                 "replace 2",
		"ID a b --replace-page 2":               refused,
		"ID a --insert-page 1":                  "insert 1",
		"ID --remove-page 0":                    "remove 0",
		"ID a --remove-page 3":                  refused,
		"ID a --replace --replace-page 2":       refused,
		"ID a --insert-page 1 --replace-page 2": refused,
	} {
		page, got := pageFlags{}, refused
		cmd := &cobra.Command{
			SilenceErrors: true, SilenceUsage: true,
			Args: func(cmd *cobra.Command, args []string) error { return page.filesWanted(cmd)(cmd, args) },
			Run: func(cmd *cobra.Command, _ []string) {
				got = fmt.Sprint(page.change(cmd).GetAction(), " ", page.change(cmd).GetPosition())
			},
		}
		cmd.Flags().Bool("replace", false, "")
		page.add(cmd)
		cmd.SetArgs(strings.Fields(line))

		if err := cmd.Execute(); got != want {
			t.Errorf("%s: %q, %v; want %q", line, got, err, want)
		}
	}
}
