package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/help"
	"dengbei/cmd/dengbei/internal/upload"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/identity"
	"dengbei/node/officer/account"
	"dengbei/node/recipient"
	"dengbei/node/rpc"
	"dengbei/registry"
)

const exitHelp = `Exit status: 0 done, 1 checked and false or refused, 2 wrong usage, 3 could not find out, 130 interrupted.
`

// exitCode is the one place where errors become exit codes.
func exitCode(ctx context.Context, err error) int {
	var usage *term.UsageError
	switch {
	case err == nil:
		return cli.ExitDone
	case errors.As(err, &usage):
		return cli.ExitUsage
	case ctx.Err() != nil:
		return cli.ExitInterrupted
	}
	var own *term.CodeError
	switch {
	case errors.As(err, &own):
		return own.Code
	case errors.Is(err, term.ErrFalse), upload.IsRefusedInput(err), isRefusedHere(err):
		return cli.ExitFalse
	}
	if cli.IsRefusedByNode(err) {
		return cli.ExitFalse
	}
	return cli.ExitUnknown
}

// isRefusedHere reports whether this program itself found out what a node would have refused for: the exit status does not
// tell who looked.
func isRefusedHere(err error) bool {
	for _, refusal := range append(centreRefusals(), registry.ErrInvitation, registry.ErrUnknownCode, identity.ErrToken,
		rpc.ErrDenied, account.ErrSignIn, account.ErrNewPassword, recipient.ErrTarget, recipient.ErrReadBack) {
		if errors.Is(err, refusal) {
			return true
		}
	}
	return false
}

// exit reports err on the error stream and returns the exit code.
func exit(ctx context.Context, a *cli.App, err error) int {
	code := exitCode(ctx, err)
	if err == nil {
		return code
	}
	if help.Chinese(a.Env) && !a.JSON { // a program that asks for JSON may read the error too
		fmt.Fprintln(a.Err, "dengbei:", help.ErrorInChinese(a.CompleteHint(err), code))
		return code
	}
	if code == cli.ExitInterrupted {
		fmt.Fprintln(a.Err, "dengbei: interrupted")
		return code
	}
	fmt.Fprintf(a.Err, "dengbei: %s\n", strings.TrimPrefix(a.CompleteHint(err).Error(), "dengbei: "))
	return code
}

// exitError is how stock restic reports a failure under --json.
type exitError struct {
	MessageType string `json:"message_type"`
	Code        int    `json:"code"`
	Message     string `json:"message"`
}

// exitInJSON is [exit] for the commands that follow restic.
func exitInJSON(ctx context.Context, a *cli.App, err error) int {
	code, out := exitCode(ctx, err), json.NewEncoder(a.Err)
	out.SetEscapeHTML(false)
	_ = out.Encode(exitError{"exit_error", code, err.Error()}) // the exit status tells it as well
	return code
}
