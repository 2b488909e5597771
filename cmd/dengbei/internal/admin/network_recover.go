package admin

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node"
	"dengbei/node/identity"
	"dengbei/node/officer/account"
)

const repeatWarning = "warning: registration numbers can repeat. The last entries may be missing, and numbers are skipped only if a centre is given up."

func networkRecoverCommand(a *cli.App) *cobra.Command {
	var file string
	var certificates []string
	var o node.RecoverOptions
	cmd := &cobra.Command{
		Use:   "recover --config FILE [--lost CODE… --reason TEXT --yes]",
		Short: "let the network go on after most of its voters were lost for good",
		Long: `Let the network go on from this centre, a voter, after the majority of the voters was destroyed. Stop this node first, and leave the
other survivors running.

Without --yes nothing is changed: the command asks every centre that can be reached how far it is, and says from which centre the
network has to go on, what may be lost, and who votes afterwards. It refuses while a majority can still be reached, and at a centre
when another one knows more.

The network's CA signs who is given up. If it was lost too, put the copy that was kept off-line here first (dengbei network take-ca).

With --yes it revokes the lost voters and makes this one go on, as soon as the node is started. Name each voter that is gone for good
with --lost: a voter that is only switched off or cut off must be brought back instead, for it may know more. A lost voter must never run
again with its old disk. Two of three that come back together are a majority of their own. The operator and the security administrator
are both at the machine for this, and each gives his password. Where no accounts are named after these roles, two people who have them are
asked; --operator and --security name others.

The centres that answer commit to this recovery, and the public log gets a new key. If the last registrations may be missing, the numbers
jump, and each centre gives out and destroys nothing until it has entered later purges, blocks and holds again, and confirmed that.
It refuses while a centre answers with a release before 0.6: install the present release there first.

Registrants may have certificates of records that only the lost voters had. Bring the newest ones (--certificate): if one proves that this
centre's registry is not the newest, the command refuses.

The command may be interrupted and repeated at any time.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.Act && strings.TrimSpace(o.Reason) == "" {
				return term.Usagef("--yes needs --reason TEXT: it stands in the registry for good with each lost centre")
			}
			c, err := loadConfig(file)
			if err != nil {
				return err
			}
			if o.Certificates, err = readFiles(certificates); err != nil {
				return err
			}
			officers, err := cli.Officers(c)
			if err != nil {
				return err
			}
			o.Operator.Account, o.Security.Account = twoOfficers(officers, o.Operator.Account, o.Security.Account)
			for _, p := range []*node.Presence{&o.Operator, &o.Security} {
				if !o.Act {
					break
				}
				if p.Password, err = a.Secret("password of " + p.Account); err != nil {
					return err
				}
			}
			s, err := node.RecoverNetwork(cmd.Context(), c, o)
			if err != nil {
				return fmt.Errorf("recover the network: %w", err)
			}
			v := surveyOf(s)
			if err := a.Print(v, func(w io.Writer) { v.text(w, cmp.Or(file, a.Env("DENGBEI_CONFIG")), o) }); err != nil {
				return err
			}
			if v.MayRepeat {
				fmt.Fprintln(a.Err, repeatWarning)
			}
			if len(v.Obstacles) > 0 {
				return term.Falsef("the network cannot go on from here: %s", term.Safe(strings.Join(cli.FirstOf(v.Obstacles, 3), "; ")))
			}
			return nil
		},
	}
	f := cmd.Flags()
	f.StringVar(&file, "config", "", "configuration `FILE` of this node (required)")
	f.StringArrayVar(&o.Lost, "lost", nil, "`CODE` of a centre that is gone for good; once per centre")
	f.StringArrayVar(&certificates, "certificate", nil, "`FILE` with one of the newest certificates; once per certificate")
	f.StringVar(&o.From, "log-from", "", "`CODE` of a centre without a vote that has the end of the log, if you trust it")
	f.StringVar(&o.Reason, "reason", "", "what happened, `TEXT` for the registry")
	f.StringVar(&o.Operator.Account, "operator", string(cli.AsOperator), "`ACCOUNT` of the operator who answers for it")
	f.StringVar(&o.Security.Account, "security", string(cli.AsSecurity), "`ACCOUNT` of the security administrator who does")
	f.BoolVar(&o.Act, "yes", false, "do it")
	return cmd
}

// twoOfficers replaces the default of --operator or --security, where no account has that name, by a person who has the role.
func twoOfficers(officers []account.Account, operator, security string) (string, string) {
	candidates := func(given string, role identity.Role) (names []string) {
		for _, a := range officers {
			if a.Has(role) && a.Enrolled() {
				names = append(names, a.Name)
			}
		}
		if given != string(role) || slices.ContainsFunc(officers, func(a account.Account) bool { return a.Name == given }) {
			return []string{given}
		}
		return names
	}

	for _, first := range candidates(operator, identity.Operator) {
		for _, second := range candidates(security, identity.Security) {
			if first != second {
				return first, second
			}
		}
	}
	return operator, security
}

type surveyView struct {
	ServerID      string         `json:"server_id"`
	Alone         bool           `json:"only_voter"`
	Done          bool           `json:"done"`
	Obstacles     []string       `json:"obstacles"`
	Centres       []survivorView `json:"centres"`
	From          string         `json:"log_taken_from,omitempty"`
	Taken         int            `json:"entries_taken,omitempty"`
	EndIndex      uint64         `json:"end_index"`
	EndAt         string         `json:"end_at"`
	Unconfirmed   uint64         `json:"unconfirmed_entries"`
	Registrations uint64         `json:"registrations"`
	Holders       int            `json:"voters_that_had_each_entry"`
	Electorate    int            `json:"voters_before"`
	Revoked       []string       `json:"revoked"`
	Voters        []string       `json:"voters_afterwards"`
	Quorum        uint32         `json:"cosignatures"` // 0 = a majority of the voters
	Skipped       uint64         `json:"skipped_serials"`
	MayRepeat     bool           `json:"numbers_may_repeat"`
}

type survivorView struct {
	ServerID  string `json:"server_id"`
	Voter     bool   `json:"voter"`
	Silence   string `json:"silence,omitempty"`
	LastIndex uint64 `json:"last_index"`
	LastTerm  uint64 `json:"last_term"`
	Applied   uint64 `json:"applied_index"`
	LogSize   uint64 `json:"log_size"`
	Published uint64 `json:"published_size"`
	Cosigned  uint64 `json:"cosigned_size"`
}

func surveyOf(s *node.Survey) surveyView {
	v := surveyView{
		ServerID: s.Here.ServerID, Alone: s.Alone, Done: s.Done, Obstacles: term.OrEmpty(s.Obstacles), From: s.From, Taken: s.Taken, EndIndex: s.EndIndex,
		Unconfirmed: s.Unconfirmed, Registrations: s.Registrations, Holders: s.Holders, Electorate: s.Electorate,
		Revoked: term.OrEmpty(s.Revoked), Voters: term.OrEmpty(s.Voters), Quorum: s.Quorum, Skipped: s.SkippedSerials, MayRepeat: s.NumbersMayRepeat,
	}
	if s.EndMillis > 0 {
		v.EndAt = term.Instant(s.EndMillis)
	}
	for _, x := range append([]node.Survivor{s.Here}, s.Others...) {
		p := x.Position
		c := survivorView{ServerID: x.ServerID, Voter: x.Voter, LastIndex: p.GetLastIndex(), LastTerm: p.GetLastTerm(), Applied: p.GetAppliedIndex(),
			LogSize: p.GetLogSize(), Published: p.GetPublishedSize(), Cosigned: p.GetCosignedSize()}
		if x.Silence != nil {
			c.Silence = x.Silence.Error()
		}
		v.Centres = append(v.Centres, c)
	}
	return v
}

func (v surveyView) text(w io.Writer, file string, o node.RecoverOptions) {
	fmt.Fprintln(w, "CENTRE\tVOTES\tLOG ENDS AT\tCONFIRMED\tPUBLIC LOG\tPUBLISHED\tSIGNED")
	var silent []string
	for _, c := range v.Centres {
		votes := "no"
		if c.Voter {
			votes = "yes"
		}
		if c.Silence != "" {
			silent = append(silent, c.ServerID)
			fmt.Fprintf(w, "%s\t%s\tdoes not answer: %s\n", c.ServerID, votes, term.Safe(c.Silence))
			continue
		}
		fmt.Fprintf(w, "%s\t%s\t%d of term %d\t%d\t%d\t%d\t%d\n", c.ServerID, votes, c.LastIndex, c.LastTerm, c.Applied, c.LogSize, c.Published, c.Cosigned)
	}
	fmt.Fprintln(w)
	if v.Alone {
		fmt.Fprintf(w, "%s is the only voter of this network, and needs nobody else: start this node\n", v.ServerID)
		fmt.Fprintln(w, "If it has the alarm put-back, it stays stopped, and this command cannot help: `dengbei node rollback` shows the way on.")
		return
	}
	if len(v.Obstacles) > 0 {
		fmt.Fprintln(w, "The network cannot go on from here, and nothing was changed at this centre:")
		for _, o := range v.Obstacles {
			fmt.Fprintf(w, "- %s\n", term.Safe(o))
		}
		return
	}
	if v.From != "" {
		fmt.Fprintf(w, "The end of the log, %d entries, is taken from %s, which has more than this centre.\n", v.Taken, v.From)
	}
	fmt.Fprintf(w, "The registry goes on behind entry %d, given at %s, with %d registrations.\n", v.EndIndex, v.EndAt, v.Registrations)
	fmt.Fprintf(w, `What was registered after that is lost only if every centre that had it is lost or does not answer. Each registration was at
%d of the %d voters, and as a rule at the centre that made it before anybody was told its number. No answer came from: %s.
`, v.Holders, v.Electorate, strings.Join(silent, ", "))
	if v.Unconfirmed > 0 {
		fmt.Fprintf(w, "The last %d entries may never have been confirmed by a majority. They count from now on; nobody was told that they do not.\n", v.Unconfirmed)
	}
	if v.Skipped > 0 {
		fmt.Fprintf(w, "This year's numbers jump by %d. Each centre has to enter later purges, blocks and holds again: see `dengbei node later-decisions`.\n", v.Skipped)
		fmt.Fprintln(w, "Until two of its officers confirm that, it gives out and destroys nothing.")
	}
	quorum := "a majority of the voters"
	if v.Quorum > 0 {
		quorum = fmt.Sprintf("%d voters", v.Quorum)
	}
	fmt.Fprintf(w, "Revoked for good: %s. Afterwards vote: %s. A checkpoint needs %s.\n", strings.Join(v.Revoked, ", "), strings.Join(v.Voters, ", "), quorum)
	if v.Done {
		fmt.Fprintln(w, "\nDone. Start this node now; the others come back to it by themselves. Then invite new voters: one alone must not be lost.")
		return
	}
	fmt.Fprintf(w, "\nNothing was changed. If these centres are gone for good, and only then:\n  dengbei network recover --config %s", file)
	for _, id := range v.Revoked {
		code, _, _ := strings.Cut(id, "-")
		fmt.Fprintf(w, " --lost %s", code)
	}
	if v.From != "" {
		code, _, _ := strings.Cut(v.From, "-")
		fmt.Fprintf(w, " --log-from %s", code)
	}
	if o.Operator.Account != string(cli.AsOperator) || o.Security.Account != string(cli.AsSecurity) {
		fmt.Fprintf(w, " --operator %s --security %s", term.Safe(o.Operator.Account), term.Safe(o.Security.Account))
	}
	fmt.Fprintln(w, " --reason TEXT --yes")
}
