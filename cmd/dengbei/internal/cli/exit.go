package cli

import (
	"errors"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/cmd/dengbei/term"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/certificate"
)

// Exit codes of every command.
const (
	ExitDone        = 0
	ExitFalse       = 1
	ExitUsage       = 2
	ExitUnknown     = 3
	ExitInterrupted = 130
)

// IsRefusedByNode reports whether the node was reached, looked, and refused.
func IsRefusedByNode(err error) bool {
	switch status.Code(err) {
	case codes.InvalidArgument, codes.NotFound, codes.AlreadyExists, codes.FailedPrecondition, codes.PermissionDenied, codes.Unauthenticated,
		codes.DataLoss, codes.OutOfRange:
		return rpc.Reason(err) != ""
	}
	return false
}

// LanguageUsage makes wrong usage of an error about the value of --lang.
func LanguageUsage(err error) error {
	choices := strings.Join(certificate.Languages(), ", ")
	return term.Usage(message.Worded("--lang: "+err.Error(), "usage.choose_one", "flag", "lang", "choices", choices))
}

// IsUsage reports whether err is about wrong usage.
func IsUsage(err error) bool {
	var u *term.UsageError
	return errors.As(err, &u)
}
