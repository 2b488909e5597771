package admin

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func networkPromoteCommand(a *cli.App) *cobra.Command {
	return voteCommand(a, true, &cobra.Command{
		Use:   "promote CODE",
		Short: "give a centre a vote",
		Long: `Give the centre CODE a vote: it countersigns checkpoints from then on, can lead, and counts for the majority that has to have a
registration. It must keep up with the others ("network status" says so). Its node gets what it needs by itself, and votes within
moments. Three, five or seven voters are right: of them one, two or three may fail. Ask the node with the network's CA.`,
	})
}

func networkDemoteCommand(a *cli.App) *cobra.Command {
	return voteCommand(a, false, &cobra.Command{
		Use:   "demote CODE",
		Short: "take a centre's vote",
		Long: `Take the vote of the centre CODE. It stays a member with all that it has, registers and holds copies as before. Certificates that it
has countersigned stay good. Promote another centre first if too few voters would be left. Ask the node with the network's CA.`,
	})
}

func voteCommand(a *cli.App, voter bool, cmd *cobra.Command) *cobra.Command {
	cmd.Args = cobra.ExactArgs(1)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return a.WithNode(cmd.Context(), cli.AsOperator, func(c *rpc.Client) error {
			r, err := c.Network.ChangeVote(cmd.Context(), &nodepb.ChangeVoteRequest{Code: args[0], Voter: voter})
			if err != nil {
				return fmt.Errorf("%s %s: %w", cmd.Name(), args[0], err)
			}
			v := memberOf(r)
			return a.Print(v, func(w io.Writer) {
				if v.Voter {
					fmt.Fprintf(w, "%s has a vote, and uses it as soon as it is stable: see network members\n", v.ServerID)
				} else {
					fmt.Fprintf(w, "%s has no vote\n", v.ServerID)
				}
			})
		})
	}
	return a.WithTargetFlags(cmd)
}

// removalView is a removal that was prepared, or has happened.
type removalView struct {
	ID       string   `json:"id"`
	Reason   string   `json:"reason"`
	Prepared string   `json:"prepared_at"`
	By       string   `json:"prepared_by"`
	Expires  string   `json:"expires_at"`
	GivenUp  []string `json:"given_up"`
	Decided  string   `json:"decided_by,omitempty"`
}

func removalOf(s *nodepb.MemberStatus) *removalView {
	o := s.GetMember().GetRemoval()
	if o == nil {
		return nil
	}
	return &removalView{hex.EncodeToString(o.GetId()), o.GetReason(), term.Instant(o.GetPreparedAtMillis()), o.GetOfficer(),
		term.Instant(o.GetExpiresAtMillis()), term.OrEmpty(o.GetGivenUp()), s.GetMember().GetRemovedBy()}
}

type memberCopyView struct {
	Repository  string `json:"repository"`
	Owner       string `json:"owner"`
	Elsewhere   uint32 `json:"elsewhere"`
	LastOffsite bool   `json:"last_offsite"`
}

func networkRemoveCommand(a *cli.App) *cobra.Command {
	var reason string
	var giveUp []string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "remove CODE [--reason REASON]",
		Short: "say what depends on a centre, and prepare its removal; another officer decides",
		Long: `List what depends on the centre CODE. With --reason also prepare its removal, for good or until it is invited again. Nothing happens
until another registrar of the centre with the network's CA decides with "network approve-removal", which he has to do before the node's
cancellation_valid is over (a week). The centre's records stay registered and readable, and others keep the copies that they hold; what only
this centre has must be copied first, or be named with --give-up. Have a running centre's operator drain its node before. A merged centre is
closed instead: see "network division close". Keep the shares of a removed centre: to purge or destroy its records, or to hand them to a
successor, it is recovered like a lost one.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("reason") && strings.TrimSpace(reason) == "" {
				return term.Usagef("--reason is empty: the officer who decides must know why")
			}
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				r, err := c.Network.PrepareRemoval(cmd.Context(), &nodepb.PrepareRemovalRequest{Code: args[0], Reason: reason, GiveUp: giveUp})
				if err != nil {
					return fmt.Errorf("removal of %s: %w", args[0], err)
				}
				v := struct {
					Member  memberView       `json:"member"`
					Records uint64           `json:"records"`
					Copies  []memberCopyView `json:"copies"`
				}{memberOf(r.GetMember()), r.GetRecords(), []memberCopyView{}}
				for _, x := range r.GetCopies() {
					v.Copies = append(v.Copies, memberCopyView{x.GetRepository(), x.GetOwner(), x.GetElsewhere(), x.GetLastOffsite()})
				}
				return a.Print(v, func(w io.Writer) {
					fmt.Fprintf(w, "centre\t%s\n", v.Member.ServerID)
					if v.Member.Voter {
						fmt.Fprintln(w, "vote\tit has one, which goes with it")
					}
					fmt.Fprintf(w, "records\t%d, which stay registered\n", v.Records)
					for _, x := range v.Copies {
						fmt.Fprintf(w, "copy\t%s of %s; %d other centres have all of it\n", x.Repository, x.Owner, x.Elsewhere)
						if x.LastOffsite {
							fmt.Fprintf(w, "warning\tthe last off-site copy of %s goes with this centre: have another centre hold it first\n", x.Repository)
						}
					}
					if v.Member.Removal == nil {
						fmt.Fprintln(w, "removal\tnot prepared: give --reason")
						return
					}
					v.Member.Removal.text(w)
				})
			})
		},
	})
	cmd.Flags().StringVar(&reason, "reason", "", "`REASON`, with which the removal is prepared")
	cmd.Flags().StringArrayVar(&giveUp, "give-up", nil, "`REPOSITORY` that may be lost with the centre; repeat it for more")
	return cmd
}

func (r *removalView) text(w io.Writer) {
	fmt.Fprintf(w, "removal\tprepared %s by %s: %s\n", r.Prepared, term.Safe(r.By), term.Safe(r.Reason))
	for _, id := range r.GivenUp {
		fmt.Fprintf(w, "\tgives up %s\n", term.Safe(id))
	}
	if r.Decided != "" {
		fmt.Fprintf(w, "\tdecided by %s\n", term.Safe(r.Decided))
		return
	}
	fmt.Fprintf(w, "\tto be decided by another officer before %s\n", r.Expires)
}

func networkApproveRemovalCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "approve-removal CODE",
		Short: "decide on a prepared removal: the centre is a member no more",
		Long: `Decide on the removal that another officer has prepared; "network remove CODE" tells the reason and what depends on the centre, whose
credentials end at once.
Who prepared it cannot decide: add a second registrar with "account add". Should the centre come back, invite it as a
new one; with its officers' shares it recovers what it had.`,
		Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		r, err := approveRemoval(ctx, c, args[0])
		if err != nil {
			return fmt.Errorf("remove %s: %w", args[0], err)
		}
		v := memberOf(r)
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintf(w, "%s is removed since %s\n", v.ServerID, v.Revoked)
			v.Removal.text(w)
		})
	})
}

// approveRemoval decides on what is prepared now.
func approveRemoval(ctx context.Context, c *rpc.Client, code string) (*nodepb.MemberStatus, error) {
	seen, err := c.Network.Members(ctx, &nodepb.MembersRequest{Level: nodepb.ReadLevel_LINEARIZABLE, All: true}) // it may be gone already, and the answer lost
	if err != nil {
		return nil, err
	}
	req := &nodepb.RemoveRequest{Code: code}
	for _, m := range seen.GetMembers() {
		if m.GetMember().GetCode() == code {
			req.Id = m.GetMember().GetRemoval().GetId()
		}
	}
	return c.Network.Remove(ctx, req)
}

func networkDrainCommand(a *cli.App) *cobra.Command {
	var undo bool
	cmd := a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "drain CODE",
		Short: "prepare this centre's node for being switched off, or for leaving",
		Long: `Have the centre CODE, whose node this is, take nothing new on: no deliveries, no agreements to hold copies. Leadership goes to another
voter, and what was received is registered. What still depends on the node is listed; run the command again to see how far it is. The exit
status is 0 once the node may be switched off, and 1 until then. --undo ends it.`,
		Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		r, err := c.Network.Drain(ctx, &nodepb.DrainRequest{Code: args[0], Undo: undo})
		if err != nil {
			return fmt.Errorf("drain %s: %w", args[0], err)
		}
		v := struct {
			Draining string   `json:"draining_since,omitempty"`
			Off      bool     `json:"may_be_switched_off"`
			Waits    []string `json:"waits"`
			Notes    []string `json:"notes"`
		}{term.Instant(r.GetSinceMillis()), r.GetSinceMillis() != 0 && len(r.GetWaits()) == 0, term.OrEmpty(r.GetWaits()), term.OrEmpty(r.GetNotes())}
		err = a.Print(v, func(w io.Writer) {
			if v.Draining == "" {
				fmt.Fprintf(w, "%s takes new things on\n", args[0])
				return
			}
			fmt.Fprintf(w, "draining\tsince %s\n", v.Draining)
			for _, text := range v.Waits {
				fmt.Fprintf(w, "waits\t%s\n", term.Safe(text))
			}
			for _, text := range v.Notes {
				fmt.Fprintf(w, "note\t%s\n", term.Safe(text))
			}
			if v.Off {
				fmt.Fprintln(w, "the node may be switched off")
			}
		})
		if err == nil && !undo && !v.Off {
			err = term.Falsef("the node of %s may not be switched off yet", args[0])
		}
		return err
	})
	cmd.Flags().BoolVar(&undo, "undo", false, "take new things on again")
	return cmd
}

func networkTransferLeadershipCommand(a *cli.App) *cobra.Command {
	var to string
	cmd := a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "transfer-leadership [--to CODE]",
		Short: "have another voter lead",
		Long: `Have another voter lead, before the leader's machine or its line is worked on. Registration goes on after a moment. A node hands
leadership over by itself when it is stopped or drained. Ask any voter's node.`,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := c.Network.TransferLeadership(ctx, &nodepb.TransferLeadershipRequest{Code: to})
		if err != nil {
			return fmt.Errorf("transfer leadership: %w", err)
		}
		v := struct {
			Leader string `json:"leader"`
		}{r.GetLeader()}
		return a.Print(v, func(w io.Writer) { fmt.Fprintf(w, "%s leads\n", v.Leader) })
	})
	cmd.Flags().StringVar(&to, "to", "", "`CODE` of the centre that is to lead (default: any voter that is healthy)")
	return cmd
}

// healthView is how the leader finds the members.
type healthView struct {
	Healthy   bool               `json:"healthy"`
	Tolerance uint32             `json:"failure_tolerance"`
	Members   []memberHealthView `json:"members"`
}

type memberHealthView struct {
	ServerID    string `json:"server_id"`
	Role        string `json:"raft_role"`
	Healthy     bool   `json:"healthy"`
	Since       string `json:"since"`
	LastContact *int64 `json:"last_contact_ms"` // null = never
	Behind      uint64 `json:"behind"`
	Level       uint32 `json:"level"`
	Draining    bool   `json:"draining"`
	Fault       string `json:"fault,omitempty"`
}

// healthOf asks how the members are; nil while nobody leads.
func healthOf(ctx context.Context, c *rpc.Client) (*healthView, error) {
	r, err := c.Network.Health(ctx, &nodepb.HealthRequest{})
	if errors.Is(err, rpc.ErrNoLeader) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("health of the members: %w", err)
	}
	v := &healthView{r.GetHealthy(), r.GetFailureTolerance(), []memberHealthView{}}
	for _, m := range r.GetMembers() {
		x := memberHealthView{ServerID: m.GetServerId(), Role: m.GetRaftRole(), Healthy: m.GetHealthy(), Since: term.Instant(m.GetSinceMillis()),
			Behind: m.GetBehind(), Level: m.GetLevel(), Draining: m.GetDraining(), Fault: m.GetFault()}
		if ms := m.GetLastContactMillis(); ms >= 0 {
			x.LastContact = &ms
		}
		v.Members = append(v.Members, x)
	}
	return v, nil
}

func (v *healthView) text(w io.Writer) {
	if v == nil {
		fmt.Fprintln(w, "members\tnot known: nobody leads, or has only begun to")
		return
	}
	fmt.Fprintf(w, "voters that may fail\t%d more\n", v.Tolerance)
	for _, m := range v.Members {
		state := "healthy"
		if !m.Healthy {
			state = "NOT HEALTHY"
		}
		if m.Fault != "" {
			state += " (" + m.Fault + ")"
		}
		contact := "never heard from the leader"
		if m.LastContact != nil {
			contact = "heard from the leader " + (time.Duration(*m.LastContact) * time.Millisecond).String() + " ago"
		}
		if m.Draining {
			contact += ", draining"
		}
		fmt.Fprintf(w, "%s\t%s, %s since %s, %s, %d entries behind, build level %d\n", m.ServerID, m.Role, state, m.Since, contact, m.Behind, m.Level)
	}
}
