package backup

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

type planView struct {
	Repository string          `json:"repository"`
	Class      classView       `json:"class"`
	Newest     uint64          `json:"newest"`
	Bytes      uint64          `json:"bytes"`
	MoveBytes  uint64          `json:"move_bytes"`
	Copies     []plannedView   `json:"copies"`
	Sets       []setView       `json:"carrier_sets"`
	Shortfalls []shortfallView `json:"shortfalls"`
	Warnings   []string        `json:"warnings"`
}

type plannedView struct {
	Centre    string `json:"centre"`
	Role      string `json:"role"`
	Sequence  uint64 `json:"sequence"`
	MoveBytes uint64 `json:"move_bytes"`
	Km        *int32 `json:"distance_km"` // null = not known
	Remote    bool   `json:"remote"`
	Reason    string `json:"reason"`
}

type setView struct {
	Set         string `json:"set"`
	Sequence    uint64 `json:"sequence"`
	Written     string `json:"written_at"`
	OtherMedium bool   `json:"other_medium"`
}

type shortfallView struct {
	Lack  string   `json:"lack"`
	Have  uint32   `json:"have"`
	Want  uint32   `json:"want"`
	Text  string   `json:"text"`
	Cures []string `json:"cures"`
}

func planOf(r *nodepb.RepositoryPlan) planView {
	v := planView{Repository: r.GetRepository(), Class: classOf(r.GetClass()), Newest: r.GetSequence(), Bytes: r.GetSizeBytes(),
		MoveBytes: r.GetMoveBytes(), Copies: []plannedView{}, Sets: []setView{}, Shortfalls: []shortfallView{}, Warnings: term.OrEmpty(r.GetWarnings())}
	for _, c := range r.GetCopies() {
		x := plannedView{Centre: c.GetCentre(), Role: c.GetRole(), Sequence: c.GetSequence(), MoveBytes: c.GetMoveBytes(),
			Remote: c.GetRemote(), Reason: c.GetReason()}
		if c.GetDistanceKm() >= 0 {
			x.Km = &c.DistanceKm
		}
		v.Copies = append(v.Copies, x)
	}
	for _, s := range r.GetSets() {
		v.Sets = append(v.Sets, setView{s.GetSet(), s.GetSequence(), term.Instant(s.GetWrittenAtMillis()), s.GetOtherMedium()})
	}
	for _, s := range r.GetShortfalls() {
		v.Shortfalls = append(v.Shortfalls, shortfallView{s.GetLack(), s.GetHave(), s.GetWant(), s.GetText(), term.OrEmpty(s.GetCures())})
	}
	return v
}

func (v planView) text(w io.Writer) {
	fmt.Fprintf(w, "%s, %d backups, %s: %s\n", v.Repository, v.Newest, term.ByteCount(v.Bytes), v.Class.text())
	for _, c := range v.Copies {
		km := "place not known"
		if c.Km != nil {
			km = fmt.Sprintf("%d km", *c.Km)
		}
		move := "nothing to fetch"
		if c.MoveBytes > 0 {
			move = "fetches " + term.ByteCount(c.MoveBytes)
		}
		if c.Role == "spare" {
			move = "-"
		}
		fmt.Fprintf(w, "%s\t%s\t%d of %d\t%s\t%s\t%s\n", c.Centre, c.Role, c.Sequence, v.Newest, km, move, term.Safe(c.Reason))
	}
	for _, s := range v.Sets {
		fmt.Fprintf(w, "carriers\tset %s\t%d of %d\twritten %s\n", term.Safe(s.Set), s.Sequence, v.Newest, s.Written)
	}
	for _, s := range v.Shortfalls {
		text := term.Safe(s.Text)
		if len(s.Cures) > 0 {
			text += "; an agreement with " + strings.Join(s.Cures, " or ") + " would help"
		}
		fmt.Fprintf(w, "MISSING\t%s\n", text)
	}
	for _, text := range v.Warnings {
		fmt.Fprintf(w, "warning\t%s\n", term.Safe(text))
	}
}

func backupPlanCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "plan",
		Short: "say which centres keep the copies of this centre's repositories, and why",
		Long: `Say for each of this centre's repositories which of the centres with an agreement keep it, and why; what its class (保护等级) misses, and
with whom an agreement would help. Who holds fetches what is new; who stays has a copy that counts until others make up for it; a spare one is
not needed, or cannot be. Every centre computes the same plan from the registry, so that copies come back by themselves when a holder is lost.
The exit status is 1 if something is missing.`,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := c.Placement.Plan(ctx, &nodepb.PlanRequest{})
		if err != nil {
			return fmt.Errorf("plan: %w", err)
		}
		v := struct {
			Repositories []planView `json:"repositories"`
		}{[]planView{}}
		short := 0
		for _, x := range r.GetRepositories() {
			v.Repositories = append(v.Repositories, planOf(x))
			if len(x.GetShortfalls()) > 0 {
				short++
			}
		}
		err = a.Print(v, func(w io.Writer) {
			for _, x := range v.Repositories {
				x.text(w)
			}
			if len(v.Repositories) == 0 {
				fmt.Fprintln(w, "nothing has been backed up yet")
			}
		})
		if err == nil && short > 0 {
			err = term.Falsef("%d repositories miss something of their class", short)
		}
		return err
	})
}

// classView is what a class asks for, as the program prints it.
type classView struct {
	Name      string   `json:"name"`
	Copies    uint32   `json:"copies"`
	Remote    uint32   `json:"remote"`
	Km        uint32   `json:"distance_km"`
	OtherCity bool     `json:"other_city"`
	OtherZone bool     `json:"other_zone"`
	Apart     []string `json:"apart"`
	Media     uint32   `json:"media"`
	MediaDays uint32   `json:"media_days"`
}

func classOf(c *registrypb.ProtectionClass) classView {
	return classView{c.GetName(), c.GetCopies(), c.GetRemote(), c.GetDistanceKm(), c.GetOtherCity(), c.GetOtherZone(), term.OrEmpty(c.GetApart()),
		c.GetMedia(), c.GetMediaDays()}
}

func (v classView) text() string {
	out := fmt.Sprintf("class %s wants %d copies with the centre's own", v.Name, v.Copies)
	if v.Remote > 0 {
		var far []string
		if v.Km > 0 {
			far = append(far, fmt.Sprintf("%d km away", v.Km))
		}
		if v.OtherCity {
			far = append(far, "in another city")
		}
		if v.OtherZone {
			far = append(far, "in another hazard zone")
		}
		out += fmt.Sprintf(", %d of them %s", v.Remote, strings.Join(far, " and "))
	}
	if len(v.Apart) > 0 {
		out += ", with no " + strings.Join(v.Apart, ", ") + " in common"
	}
	if v.Media > 0 {
		out += fmt.Sprintf(", and %d sets of discs or tapes not older than %d days", v.Media, v.MediaDays)
	}
	return out
}

type protectionView struct {
	Patience string        `json:"patience"`
	Classes  []classView   `json:"classes"`
	Since    string        `json:"since,omitempty"` // empty = as shipped
	By       []string      `json:"by,omitempty"`
	Reason   string        `json:"reason,omitempty"`
	Prepared *preparedView `json:"prepared,omitempty"`

	Countersign bool `json:"countersign_disposal"`
}

type preparedView struct {
	ID       string      `json:"id"`
	By       string      `json:"prepared_by"`
	Reason   string      `json:"reason"`
	Expires  string      `json:"expires_at"`
	Patience string      `json:"patience"`
	Classes  []classView `json:"classes"`

	Countersign bool `json:"countersign_disposal"`
}

func protectionOf(r *nodepb.ProtectionReply) protectionView {
	rules := func(p *registrypb.Protection) (string, []classView) {
		all := []classView{}
		for _, c := range p.GetClasses() {
			all = append(all, classOf(c))
		}
		return (time.Duration(p.GetPatienceSeconds()) * time.Second).String(), all
	}
	p := r.GetProtection()
	v := protectionView{Since: term.Instant(p.GetSinceMillis()), Reason: p.GetReason(), Countersign: p.GetCountersignDisposal()}
	v.Patience, v.Classes = rules(p)
	if p.GetSinceMillis() != 0 {
		v.By = []string{p.GetPreparedBy(), p.GetDecidedBy()}
	}
	if c := r.GetPrepared(); c != nil {
		v.Prepared = &preparedView{ID: hex.EncodeToString(c.GetId()), By: c.GetOfficer(), Reason: c.GetReason(),
			Expires: term.Instant(c.GetExpiresAtMillis())}
		v.Prepared.Patience, v.Prepared.Classes = rules(c.GetProtection())
		if v.Prepared.Countersign = v.Countersign; c.GetProtection().CountersignDisposal != nil {
			v.Prepared.Countersign = c.GetProtection().GetCountersignDisposal()
		}
	}
	return v
}

func (v protectionView) text(w io.Writer) {
	list := func(patience string, classes []classView, countersign bool) {
		for _, c := range classes {
			fmt.Fprintln(w, c.text())
		}
		fmt.Fprintf(w, "a holder that nobody hears of is replaced after %s\n", patience)
		if countersign {
			fmt.Fprintln(w, "the order of a disposal needs another centre's countersignature (会签)")
		} else {
			fmt.Fprintln(w, "the order of a disposal needs no countersignature")
		}
	}
	list(v.Patience, v.Classes, v.Countersign)
	if v.Since != "" {
		fmt.Fprintf(w, "since %s, by %s: %s\n", v.Since, term.Safe(strings.Join(v.By, " and ")), term.Safe(v.Reason))
	}
	if p := v.Prepared; p != nil {
		fmt.Fprintf(w, "\nprepared by %s, to be decided by another registrar before %s: %s\n", term.Safe(p.By), p.Expires, term.Safe(p.Reason))
		list(p.Patience, p.Classes, p.Countersign)
	}
}

func protectionCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "protection", Short: "what the protection classes (保护等级) ask for, in the whole network"}
	cmd.AddCommand(protectionShowCommand(a), protectionChangeCommand(a), protectionApproveCommand(a))
	return cmd
}

// withProtection calls a node about the rules and prints them.
func withProtection(a *cli.App, cmd *cobra.Command, as cli.Role, ask func(context.Context, nodepb.PlacementClient) (*nodepb.ProtectionReply, error)) error {
	return a.WithNode(cmd.Context(), as, func(c *rpc.Client) error {
		r, err := ask(cmd.Context(), c.Placement)
		if err != nil {
			return fmt.Errorf("%s: %w", strings.TrimPrefix(cmd.CommandPath(), "dengbei "), err)
		}
		v := protectionOf(r)
		return a.Print(v, v.text)
	})
}

func protectionShowCommand(a *cli.App) *cobra.Command {
	return a.WithTargetFlags(&cobra.Command{
		Use:   "show",
		Short: "show what each class asks for, and a change that was prepared",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withProtection(a, cmd, cli.AsOperator, func(ctx context.Context, c nodepb.PlacementClient) (*nodepb.ProtectionReply, error) {
				return c.Protection(ctx, &nodepb.ProtectionRequest{})
			})
		},
	})
}

func protectionChangeCommand(a *cli.App) *cobra.Command {
	var reason, class string
	var patience time.Duration
	var countersign bool
	want := &registrypb.ProtectionClass{}
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "change --reason REASON [--class CLASS] [FLAG…]",
		Short: "prepare other rules for a class; another officer decides",
		Long: `Prepare other rules for the class CLASS, which is made if there is none; what no flag names stays as it is. Nothing happens until another
registrar of the centre with the network's CA decides with "protection approve". From then on every centre computes anew who holds what: copies
that are missing are made, and none is let go before others make up for it. "backup plan" shows what comes of it.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if strings.TrimSpace(reason) == "" {
				return term.Usagef("--reason is missing: the officer who decides must know why")
			}
			return withProtection(a, cmd, cli.AsRegistrar, func(ctx context.Context, c nodepb.PlacementClient) (*nodepb.ProtectionReply, error) {
				now, err := c.Protection(ctx, &nodepb.ProtectionRequest{})
				if err != nil {
					return nil, err
				}
				rules := now.GetProtection()
				if cmd.Flags().Changed("patience") {
					rules.PatienceSeconds = uint64(max(patience, 0) / time.Second)
				}
				if cmd.Flags().Changed("countersign-disposal") {
					rules.CountersignDisposal = &countersign
				}
				changeClass(rules, class, want, cmd.Flags().Changed)
				return c.Prepare(ctx, &nodepb.PrepareProtectionRequest{Protection: rules, Reason: reason})
			})
		},
	})
	f := cmd.Flags()
	f.StringVar(&reason, "reason", "", "`REASON` of the change")
	f.StringVar(&class, "class", "standard", "`CLASS` to change")
	f.Uint32Var(&want.Copies, "copies", 0, "whole copies, the centre's own among them")
	f.Uint32Var(&want.Remote, "remote", 0, "how many of those at other centres have to be remote")
	f.Uint32Var(&want.DistanceKm, "distance", 0, "a remote copy lies so many `KM` away")
	f.BoolVar(&want.OtherCity, "other-city", false, "a remote copy lies in another city")
	f.BoolVar(&want.OtherZone, "other-zone", false, "a remote copy lies in another hazard zone")
	f.StringSliceVar(&want.Apart, "apart", nil, "failure `DOMAINS` that no two copies may share: site, power, array, administrator")
	f.Uint32Var(&want.Media, "media", 0, "sets of carriers on discs or tapes")
	f.Uint32Var(&want.MediaDays, "media-days", 0, "how old such a set may be, in `DAYS`, if something has come since")
	f.DurationVar(&patience, "patience", 0, "for all classes: after how long a holder that nobody hears of is replaced, such as 336h")
	f.BoolVar(&countersign, "countersign-disposal", false, "for all classes: the order of a disposal needs another centre's countersignature")
	return cmd
}

// changeClass puts what was asked for into the rules.
func changeClass(rules *registrypb.Protection, name string, want *registrypb.ProtectionClass, changed func(flag string) bool) {
	var class *registrypb.ProtectionClass
	for _, c := range rules.GetClasses() {
		if c.GetName() == name {
			class = c
		}
	}
	if class == nil {
		class = proto.CloneOf(rules.GetClasses()[0]) // as the first, but for what is asked for
		class.Name = name
		rules.Classes = append(rules.Classes, class)
	}
	for flag, set := range map[string]func(){
		"copies":     func() { class.Copies = want.GetCopies() },
		"remote":     func() { class.Remote = want.GetRemote() },
		"distance":   func() { class.DistanceKm = want.GetDistanceKm() },
		"other-city": func() { class.OtherCity = want.GetOtherCity() },
		"other-zone": func() { class.OtherZone = want.GetOtherZone() },
		"apart":      func() { class.Apart = want.GetApart() },
		"media":      func() { class.Media = want.GetMedia() },
		"media-days": func() { class.MediaDays = want.GetMediaDays() },
	} {
		if changed(flag) {
			set()
		}
	}
}

func protectionApproveCommand(a *cli.App) *cobra.Command {
	return a.WithTargetFlags(&cobra.Command{
		Use:   "approve",
		Short: "decide on the rules that another officer has prepared",
		Long: `Decide on the rules that another officer has prepared, which "protection show" tells. They hold in the whole network from then on. Who
prepared them cannot decide: add a second registrar with "account add".`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withProtection(a, cmd, cli.AsRegistrar, func(ctx context.Context, c nodepb.PlacementClient) (*nodepb.ProtectionReply, error) {
				now, err := c.Protection(ctx, &nodepb.ProtectionRequest{})
				if err != nil {
					return nil, err
				}
				id := now.GetPrepared().GetId()
				if id == nil {
					id = now.GetProtection().GetOrder() // it may have been decided on, and the answer lost
				}
				return c.Decide(ctx, &nodepb.DecideProtectionRequest{Id: id})
			})
		},
	})
}
