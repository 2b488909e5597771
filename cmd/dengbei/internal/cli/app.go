// Package cli has what all commands share: the flags that name a node, the connection to it, credential files, output files and exit codes.
package cli

import (
	"dengbei/cmd/dengbei/term"
	"dengbei/node/rpc"
)

// App is what all commands of one run share.
type App struct {
	*term.Console
	Target TargetFlags

	// Client, if set, is an open connection to the target, which [App.WithNode] uses and leaves open.
	Client *rpc.Client
}
