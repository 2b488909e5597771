package record

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// agencyView is what one agency has registered of a case.
type agencyView struct {
	Registrant string         `json:"registrant"`
	NamedBy    []string       `json:"named_by"` // other agencies whose parts say that it takes part
	Missing    bool           `json:"missing"`  // nothing of it is registered and in force
	Parts      []casePartView `json:"parts"`
	More       bool           `json:"more,omitempty"`
}

type casePartView struct {
	Number     string `json:"number"`
	Registered string `json:"registered_at"`
	State      string `json:"state"`
}

func agencyOf(a *nodepb.Agency) agencyView {
	v := agencyView{Registrant: a.GetRegistrant(), NamedBy: term.OrEmpty(a.GetNamedBy()), Missing: !a.GetMore(), Parts: []casePartView{}, More: a.GetMore()}
	for _, p := range a.GetParts() {
		v.Parts = append(v.Parts, casePartView{p.GetNumber(), term.Instant(p.GetRegisteredAtMillis()), p.GetState()})
		v.Missing = v.Missing && ended(p.GetState())
	}
	return v
}

func recordCaseCommand(a *cli.App) *cobra.Command {
	var level string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "case ID",
		Short: "who takes part in a joint case (联办), and whose records are registered",
		Long: `List the agencies of a joint case: what each has registered of it, under which numbers, and who is missing. Each agency hands in its own
part, at its own centre, and says who else takes part; you see the parts that name you, or a unit whose records you may read. Titles and files
are not shown. Two offices may number their cases alike: cases without an agency in common are listed apart.

Exit status 0: every agency that is named has registered its part; 1: one has not, or no part names you.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			l, err := cli.ReadLevel(level)
			if err != nil {
				return err
			}
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				r, err := c.Records.Case(cmd.Context(), &nodepb.CaseRequest{Id: args[0], Level: l})
				if err != nil {
					return fmt.Errorf("case %s: %w", args[0], err)
				}
				v := struct {
					Case  string         `json:"case"`
					Cases [][]agencyView `json:"cases"`
				}{args[0], [][]agencyView{}}
				var missing []string
				for _, x := range r.GetCases() {
					var agencies []agencyView
					for _, y := range x.GetAgencies() {
						agency := agencyOf(y)
						if agencies = append(agencies, agency); agency.Missing {
							missing = append(missing, term.Safe(agency.Registrant))
						}
					}
					v.Cases = append(v.Cases, agencies)
				}
				verdict := error(nil)
				switch {
				case len(v.Cases) == 0:
					verdict = term.Falsef("no registered record from case %s names you", term.Safe(args[0]))
				case len(missing) > 0:
					verdict = term.Falsef("case %s: nothing is registered of %s", term.Safe(args[0]), strings.Join(missing, ", "))
				}
				return errors.Join(a.Print(v, func(w io.Writer) {
					for _, agencies := range v.Cases {
						fmt.Fprintln(w, "AGENCY\tNUMBER\tSTATE\tREGISTERED\tNAMED BY")
						for _, x := range agencies {
							x.text(w)
						}
					}
				}), verdict)
			})
		},
	})
	cli.AddLevelFlag(cmd, &level)
	return cmd
}

func (v agencyView) text(w io.Writer) {
	namedBy := term.Safe(strings.Join(v.NamedBy, " "))
	if len(v.Parts) == 0 {
		fmt.Fprintf(w, "%s\t-\tmissing\t-\t%s\n", term.Safe(v.Registrant), namedBy)
	}
	for _, p := range v.Parts {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", term.Safe(v.Registrant), p.Number, p.State, p.Registered, namedBy)
	}
	if v.More {
		fmt.Fprintf(w, "%s\tand more\t\t\t\n", term.Safe(v.Registrant))
	}
}
