package help

import (
	"cmp"
	"errors"
	"io/fs"
	"strings"
	"syscall"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/certificatepdf"
)

// ErrorInChinese words an error that ends the program with an exit code. Unless the Chinese says everything, the English text follows it:
// that has the names and numbers.
func ErrorInChinese(err error, exitCode int) string {
	var usage *term.UsageError
	if exitCode == cli.ExitInterrupted {
		return text("error.interrupted")
	}
	if errors.As(err, &usage) {
		if m := message.Of(usage); len(m.Parts) > 0 {
			if text, complete := (message.Translator{}).Detail(m); complete {
				return text
			}
		}
	}
	if p, ok := review.PendingOf(err); ok {
		return lockWarning(err) + pendingInChinese(err, p)
	}
	kind := map[int]string{cli.ExitUsage: "error.usage", cli.ExitFalse: "error.false"}[exitCode]
	if own := (*term.CodeError)(nil); errors.As(err, &own) { // its code has a meaning of its own
		kind = ""
	}
	return cmp.Or(sentence(err, "data_disk."), sentence(err, "key.break_in"), cause(err), text(kind), text("error.unknown")) +
		"\n" + textWith("error.detail", err.Error())
}

// lockWarning returns the line that tells the first officer what a volume's object lock means, if err has it.
func lockWarning(err error) string {
	for _, p := range message.Of(err).Parts {
		if p.Code == "volume.object_lock" {
			text, _ := message.Translator{}.Detail(message.In(p.Text, err))
			return text + "。\n"
		}
	}
	return ""
}

func pendingInChinese(err error, p review.Pending) string {
	_, flags, _ := strings.Cut(err.Error(), "`"+p.Command())
	flags, _, _ = strings.Cut(flags, "`")
	key := "error.review"
	if p.Collect {
		key = "error.collect"
	}
	message := textWith(key, p.Command()+flags)
	if len(p.Accounts) > 0 {
		message += "\n" + textWith("error.approvers", strings.Join(p.Accounts, "、"))
	}
	return message
}

// cause names what went wrong, if it is of a known kind.
func cause(err error) string {
	var path *fs.PathError
	switch local := errors.As(err, &path); {
	case rpc.Reason(err) != "":
		return rpc.Explain(rpc.Reason(err))
	case status.Code(err) == codes.Unavailable:
		return text("error.unreachable")
	case errors.Is(err, syscall.ENOSPC):
		return text("error.full")
	case durable.IsInUse(err):
		return text("error.in_use")
	case local && errors.Is(err, fs.ErrNotExist):
		return textWith("error.missing", term.Safe(path.Path))
	case local && errors.Is(err, fs.ErrPermission):
		return textWith("error.permission", term.Safe(path.Path))
	case local && errors.Is(err, fs.ErrExist):
		return textWith("error.exists", term.Safe(path.Path))
	case errors.Is(err, config.ErrInvalid):
		return text("error.config")
	case errors.Is(err, certificatepdf.ErrNoFont):
		return text("error.font")
	}
	if reason := rpc.ReasonOf(err); reason != "INTERNAL" { // found here, and not by a node
		return rpc.Explain(reason)
	}
	return sentence(err, "agent.")
}

// sentence translates the first part of err whose code has a prefix. Such parts must be whole sentences.
func sentence(err error, prefix string) string {
	for _, p := range message.Of(err).Parts {
		if strings.HasPrefix(string(p.Code), prefix) {
			text, _ := message.Translator{}.Detail(&message.Message{Text: p.Text, Parts: []message.Part{p}})
			return text
		}
	}
	return ""
}

// InLanguage returns the text of a message in the user's language.
func InLanguage(a *cli.App, m *message.Message) string {
	if text, complete := (message.Translator{}).Detail(m); complete && Chinese(a.Env) {
		return text
	}
	return m.Text
}
