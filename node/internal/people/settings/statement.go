package settings

import (
	"cmp"
	"context"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"dengbei/node/config"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// Statements answers the calls of the Statements service.
type Statements struct {
	nodepb.UnimplementedStatementsServer

	Administration Administration
	Changed        func(context.Context) // updates the reports of the submissions that wait
}

const maxStatement = 200 // characters of one text

// Show implements [nodepb.StatementsServer].
func (s Statements) Show(ctx context.Context, _ *nodepb.ShowStatementRequest) (*nodepb.StandingStatement, error) {
	c := s.Administration.File.Config.Current()
	if err := call.RequireOwnCentre(ctx, c.Centre); err != nil {
		return nil, err
	}
	said := c.StandingStatement
	return &nodepb.StandingStatement{Scanner: said.Scanner, Process: said.Process, Officer: said.Officer, Date: said.Date}, nil
}

// Put implements [nodepb.StatementsServer].
func (s Statements) Put(ctx context.Context, req *nodepb.PutStatementRequest) (*nodepb.StandingStatement, error) {
	if err := call.RequireOwnCentre(ctx, s.Administration.File.Config.Centre); err != nil {
		return nil, err
	}
	said := config.StandingStatement{
		Scanner: strings.TrimSpace(req.GetScanner()), Process: strings.TrimSpace(req.GetProcess()),
		Officer: cmp.Or(s.Administration.Info.OfficerName(ctx), rpc.CallerOf(ctx).Subject.Account),
		Date:    time.Now().In(beijing.Zone).Format(time.DateOnly),
	}
	longest, both := max(utf8.RuneCountInString(said.Scanner), utf8.RuneCountInString(said.Process)), said.Scanner+said.Process
	if longest == 0 || longest > maxStatement || strings.ContainsFunc(both, unicode.IsControl) {
		return nil, message.New("input.statement", "n", strconv.Itoa(maxStatement)).Wrap(rpc.ErrInvalid)
	}
	return s.replace(ctx, func(f *file) error { return set(f, statementKey, f.config.StandingStatement, said) })
}

// Withdraw implements [nodepb.StatementsServer].
func (s Statements) Withdraw(ctx context.Context, _ *nodepb.WithdrawStatementRequest) (*nodepb.StandingStatement, error) {
	return s.replace(ctx, func(f *file) error {
		f.remove(statementKey)
		return nil
	})
}

const statementKey = "standing_statement"

func (s Statements) replace(ctx context.Context, change func(*file) error) (*nodepb.StandingStatement, error) {
	if err := call.RequireOwnCentre(ctx, s.Administration.File.Config.Centre); err != nil {
		return nil, err
	}
	if err := s.Administration.edit(ctx, change); err != nil {
		return nil, err
	}
	s.Changed(ctx)
	return s.Show(ctx, nil)
}
