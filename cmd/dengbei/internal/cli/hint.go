package cli

import (
	"cmp"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/node/config"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// hinted is an error whose text has a more complete command than the node knew.
type hinted struct {
	error
	text string
}

func (h hinted) Error() string { return h.text }
func (h hinted) Unwrap() error { return h.error }

// CompleteHint adds the flags that name the node and the second officer to the command in an error that asks for an approval, so that
// it works when pasted. It explains a method that the node lacks, and returns other errors as they are.
func (a *App) CompleteHint(err error) error {
	if status.Code(err) == codes.Unimplemented && rpc.Reason(err) == "" {
		return message.New("upgrade.node_lacks_method").Wrap(err)
	}

	p, ok := review.PendingOf(err)
	if !ok {
		return err
	}
	target, bad := a.Target.resolve(a.Env, AsSecurity, func(config.Config, *rpc.Target) error { return nil }) // the approver is chosen below
	if bad != nil {
		return err
	}
	words := []string{p.Command()}
	at := slices.IndexFunc(p.Accounts, func(name string) bool { return hasAccount(target.CredentialDir, name) })
	if at >= 0 {
		words = append(words, "--as", p.Accounts[at])
	}
	file := cmp.Or(a.Target.Config, a.Env("DENGBEI_CONFIG"))
	switch {
	case at < 0: // the second officer's credential is elsewhere, and DENGBEI_CREDENTIAL names it there
		words = append(words, "--node", shellWord(target.Address))
	case a.Target.Node == "" && a.Target.Credential == "" && file != "":
		words = append(words, "--config", shellPath(file))
	default:
		words = append(words, "--node", shellWord(target.Address), "--credential", shellPath(target.CredentialDir))
	}
	return hinted{err, strings.Replace(err.Error(), p.Command(), strings.Join(words, " "), 1)}
}

func shellPath(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		path = abs
	}
	return shellWord(path)
}

var plainWord = regexp.MustCompile(`^[\pL\pN_./:-]+$`)

// shellWord quotes text for the shell, if it needs that.
func shellWord(text string) string {
	switch {
	case plainWord.MatchString(text):
		return text
	case runtime.GOOS == "windows":
		return `"` + text + `"`
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
