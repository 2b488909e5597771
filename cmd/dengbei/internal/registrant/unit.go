package registrant

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
)

// entryFlags are facts of a unit's entry in the register, beside name and fonds.
type entryFlags struct {
	scope, creditCode, contact, person, on string
}

func (e *entryFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&e.scope, "scope", "", "`SCOPE`: livelihood, gov-unit (default), major-project or voluntary")
	f.StringVar(&e.creditCode, "credit-code", "", "unified social credit code (统一社会信用代码)")
	f.StringVar(&e.contact, "contact", "", "whom to ask, and how; sealed to the authority and those above it")
	f.StringVar(&e.person, "person", "", "`NAME` of a natural person, sealed likewise")
	f.StringVar(&e.on, "on", "", "`DAY` on which it happened, as 2026-01-31 (default: today)")
}

// request asks for a change with the flags that were given; the others leave the entry as it is.
func (e *entryFlags) request(cmd *cobra.Command, id, change string) *nodepb.ChangeUnitRequest {
	given := func(flag string) *string {
		f := cmd.Flags().Lookup(flag)
		if f == nil || !f.Changed {
			return nil
		}
		value := f.Value.String()
		return &value
	}
	return &nodepb.ChangeUnitRequest{Id: id, Change: change, Name: given("name"), Person: given("person"), Fonds: given("fonds"),
		CreditCode: given("credit-code"), Scope: given("scope"), Contact: given("contact")}
}

// unitView is a version of a unit's entry.
type unitView struct {
	ID          string     `json:"id"`
	Change      string     `json:"change,omitempty"`
	Name        string     `json:"name,omitempty"`
	Person      string     `json:"person,omitempty"`
	NamedFrom   string     `json:"named_from,omitempty"`
	Authority   string     `json:"authority"`
	Fonds       string     `json:"fonds,omitempty"`
	CreditCode  string     `json:"credit_code,omitempty"`
	Scope       string     `json:"scope"`
	Priority    uint32     `json:"priority"`
	From        string     `json:"from,omitempty"`
	Until       string     `json:"until,omitempty"`
	Successors  []string   `json:"successors,omitempty"`
	Application string     `json:"application,omitempty"`
	Credential  bool       `json:"credential"`
	EveryDays   uint32     `json:"every_days,omitempty"`
	Contact     string     `json:"contact,omitempty"`
	Reason      string     `json:"reason,omitempty"`
	By          string     `json:"by,omitempty"`
	Undisclosed bool       `json:"undisclosed,omitempty"`
	Registered  string     `json:"registered_at,omitempty"`
	Versions    []unitView `json:"versions,omitempty"` // oldest first

	Agreement unitAgreementView `json:"agreement,omitzero"`
	Proposal  unitAgreementView `json:"proposal,omitzero"`
}

func unitViewOf(e *nodepb.UnitEntry) unitView {
	u := e.GetUnit()
	v := unitView{
		ID: u.GetId(), Change: u.GetChange(), Name: u.GetName(), Person: e.GetPerson(), NamedFrom: cli.FormatDay(u.GetNamedFromMillis()), Authority: u.GetAuthority(),
		Fonds: u.GetFonds(), CreditCode: u.GetCreditCode(), Scope: u.GetScope(), Priority: e.GetPriority(), From: cli.FormatDay(u.GetFromMillis()), Until: cli.FormatDay(u.GetUntilMillis()),
		Successors: u.GetSuccessors(), Application: u.GetApplication(), Credential: e.GetRegistrant(), EveryDays: u.GetEveryDays(), Contact: e.GetContact(), Reason: e.GetReason(), By: e.GetBy(),
		Undisclosed: e.GetUndisclosed(), Registered: term.Instant(u.GetRegisteredAtMillis()),
		Agreement: unitAgreementOf(u.GetAgreement()), Proposal: unitAgreementOf(u.GetProposal()),
	}
	for _, x := range e.GetVersions() {
		v.Versions = append(v.Versions, unitViewOf(x))
	}
	return v
}

// called is what a unit goes by.
func (v unitView) called() string {
	switch {
	case v.Name != "":
		return v.Name
	case v.Person != "":
		return v.Person
	default:
		return "(natural person 自然人)"
	}
}

// standing says whether a unit may hand records in.
func (v unitView) standing() string {
	switch {
	case v.Until != "":
		return "ended " + v.Until
	case v.Scope == string(registry.Voluntary) && v.Application == "":
		return "no application"
	case v.Scope == string(registry.Voluntary):
		return "application " + v.Application
	case !v.Credential:
		return "no credential"
	default:
		return "hands in"
	}
}

func (v unitView) text(w io.Writer) {
	line := func(name, value string) {
		if value != "" {
			fmt.Fprintf(w, "%s\t%s\n", name, term.Safe(value))
		}
	}
	line("unit", v.ID)
	line("name", v.called())
	line("scope", fmt.Sprintf("%s, priority %d", v.Scope, v.Priority))
	line("fonds (全宗号)", v.Fonds)
	line("credit code", v.CreditCode)
	line("since", v.From)
	line("state", v.standing())
	line("agreement", v.Agreement.String())
	line("to be signed", v.Proposal.String())
	if v.EveryDays > 0 {
		line("hands in", fmt.Sprintf("every %d days", v.EveryDays))
	}
	line("successors", strings.Join(v.Successors, " "))
	line("contact", v.Contact)
	if v.Undisclosed {
		line("contact", "not disclosed")
	}
	for _, x := range v.Versions {
		what := x.called()
		if x.Reason != "" {
			what += ": " + x.Reason
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", x.Registered, x.Change, term.Safe(what), term.Safe(x.By))
	}
}

func registrantListCommand(a *cli.App) *cobra.Command {
	var q nodepb.ListUnitsRequest
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "list",
		Short: "list the units of this centre, or of an area",
		Long: `List units. PRIORITY is the place in every queue: inspection, decisions, backups, off-site copies, recovery. A unit is found by any
name that it had.`,
		Args: cobra.NoArgs,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		all, err := cli.ListAll(ctx, c.Registrants.List, &q, &q.After, (*nodepb.ListUnitsReply).GetUnits, unitViewOf)
		if err != nil {
			return fmt.Errorf("list units: %w", err)
		}
		v := struct {
			Units []unitView `json:"units"`
		}{all}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintln(w, "UNIT\tNAME\tSCOPE\tPRIORITY\tFONDS\tCREDIT CODE\tSTATE")
			for _, u := range v.Units {
				fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%s\t%s\t%s\n", term.Safe(u.ID), term.Safe(u.called()), u.Scope, u.Priority, term.Safe(u.Fonds), u.CreditCode, u.standing())
			}
		})
	})
	f := cmd.Flags()
	f.StringVar(&q.Area, "area", "", "the division with this `CODE` and all below it")
	f.StringVar(&q.Scope, "scope", "", "only this `SCOPE`")
	f.StringVar(&q.Text, "text", "", "`TEXT` in a present or former name, the ID, the fonds number or the credit code")
	f.StringVar(&q.Application, "application", "", "only those whose application is open, approved or refused")
	f.BoolVar(&q.Ended, "ended", false, "also units that are no more")
	return cmd
}

func registrantShowCommand(a *cli.App) *cobra.Command {
	return a.WithTargetFlags(&cobra.Command{
		Use:   "show [CODE/SHORT-NAME]",
		Short: "show a unit and its history; a registrant sees its own",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			id := strings.Join(args, "")
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				e, err := c.Registrants.Show(cmd.Context(), &nodepb.ShowUnitRequest{Id: id})
				if err != nil {
					return fmt.Errorf("show unit %s: %w", id, err)
				}
				return showUnit(a, e, nil)
			})
		},
	})
}

// changeUnit has the node make the next version of a unit's entry, and prints it.
func changeUnit(a *cli.App, cmd *cobra.Command, q *nodepb.ChangeUnitRequest) error {
	var err error
	if on := cmd.Flags().Lookup("on"); on != nil {
		if q.OnMillis, err = cli.DayMillis("--on", on.Value.String()); err != nil {
			return err
		}
	}
	return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
		e, err := c.Registrants.Change(cmd.Context(), q)
		if err != nil {
			return fmt.Errorf("unit %s: %w", q.GetId(), err)
		}
		return showUnit(a, e, nil)
	})
}

func registrantRenameCommand(a *cli.App) *cobra.Command {
	var e entryFlags
	var reason string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "rename CODE/SHORT-NAME NEW-NAME",
		Short: "give a unit its new name; the old one stays findable",
		Long: `Give a unit its new name. What is registered from now on is so under that name; certificates made before keep the old one, and are
right. The ID and the credential stay. For a natural person give --person in place of NEW-NAME.`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			q := e.request(cmd, args[0], registry.UnitRenamed)
			if q.Reason = reason; len(args) == 2 {
				q.Name = &args[1]
			}
			if (q.Name == nil) == (q.Person == nil) {
				return term.Usage(message.New("usage.new_name"))
			}
			return changeUnit(a, cmd, q)
		},
	})
	f := cmd.Flags()
	f.StringVar(&e.person, "person", "", "new `NAME` of a natural person")
	f.StringVar(&e.on, "on", "", "`DAY` from which it has this name (default: today)")
	f.StringVar(&reason, "reason", "", "`REASON`, such as the document that says so")
	return cmd
}

func registrantCorrectCommand(a *cli.App) *cobra.Command {
	var e entryFlags
	var reason string
	var everyDays uint32
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "correct CODE/SHORT-NAME",
		Short: "correct what the register says of a unit; what is not given stays",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			q := e.request(cmd, args[0], registry.UnitCorrected)
			if q.Reason = reason; cmd.Flags().Changed("every") {
				q.EveryDays = &everyDays
			}
			return changeUnit(a, cmd, q)
		},
	})
	f := cmd.Flags()
	f.String("name", "", "`NAME`, if it was misspelt; for a new one see \"registrant rename\"")
	f.String("fonds", "", "fonds number (全宗号)")
	f.StringVar(&e.scope, "scope", "", "`SCOPE`: livelihood, gov-unit, major-project or voluntary")
	f.StringVar(&e.creditCode, "credit-code", "", "unified social credit code (统一社会信用代码)")
	f.StringVar(&e.contact, "contact", "", "whom to ask, and how")
	f.Uint32Var(&everyDays, "every", 0, "`DAYS` within which the unit has agreed to hand in again (定期); 0: whenever it has something")
	f.StringVar(&reason, "reason", "", "`REASON`")
	return cmd
}

func registrantEndCommand(a *cli.App) *cobra.Command {
	var e entryFlags
	var reason string
	var successors []string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "end CODE/SHORT-NAME [--successor CODE/SHORT-NAME]…",
		Short: "say that a unit is no more: dissolved, merged into another or split into several",
		Long: `End a unit's entry. It hands nothing in any more, and its records stay what they are. Its successors, which have to be in the register,
may amend them from then on. "dengbei registrant assign" gives them the records. Without a successor it gives them to any other unit of
the centre, and "dengbei record transfer open" to the archive.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			q := e.request(cmd, args[0], registry.UnitEnded)
			q.Reason, q.Successors = reason, successors
			return changeUnit(a, cmd, q)
		},
	})
	f := cmd.Flags()
	f.StringArrayVar(&successors, "successor", nil, "`CODE/SHORT-NAME` of a unit that takes its place; may be repeated")
	f.StringVar(&e.on, "on", "", "`DAY` on which it ended (default: today)")
	f.StringVar(&reason, "reason", "", "`REASON`, such as the document that says so")
	return cmd
}

func registrantApplyCommand(a *cli.App) *cobra.Command {
	var reason string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "apply [CODE/SHORT-NAME]",
		Short: "apply, as a voluntary unit, to hand records in (自愿申请)",
		Long:  `Apply to the authority. A unit applies for itself with its own credential; a registrar names the unit whose application came on paper.`,
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return application(a, cmd, &nodepb.ApplicationRequest{Id: strings.Join(args, ""), Reason: reason}, "apply")
		},
	})
	cmd.Flags().StringVar(&reason, "reason", "", "which records, and `WHY` they are worth keeping")
	return cmd
}

func registrantDecideCommand(a *cli.App, verb string, approve bool) *cobra.Command {
	var reason string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   verb + " CODE/SHORT-NAME",
		Short: verb + " the application of a voluntary unit",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !approve && strings.TrimSpace(reason) == "" {
				return term.Usage(message.New("usage.command_reason", "command", "registrant refuse", "why", "the unit may apply again"))
			}
			return application(a, cmd, &nodepb.ApplicationRequest{Id: args[0], Reason: reason, Approve: approve}, verb)
		},
	})
	if !approve {
		cmd.Long = "Refuse the application of a voluntary unit, with the reason. After an approval this withdraws it: the unit hands nothing in any more."
	}
	cmd.Flags().StringVar(&reason, "reason", "", "`REASON`")
	return cmd
}

// application has the node take a step with an application, and prints the unit's entry.
func application(a *cli.App, cmd *cobra.Command, q *nodepb.ApplicationRequest, verb string) error {
	return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
		step := c.Registrants.Decide
		if verb == "apply" {
			step = c.Registrants.Apply
		}
		e, err := step(cmd.Context(), q)
		if err != nil {
			return fmt.Errorf("%s: %w", verb, err)
		}
		return showUnit(a, e, nil)
	})
}
