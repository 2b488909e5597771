//go:build !windows

package winservice

import (
	"context"

	"dengbei/node/status/message"
)

var errNotWindows = message.New("agent.windows_only")

// Install needs Windows.
func Install(string, ...string) error { return errNotWindows }

// Start needs Windows.
func Start(context.Context) error { return errNotWindows }

// Stop needs Windows.
func Stop(context.Context) error { return errNotWindows }

// Remove needs Windows.
func Remove(context.Context) error { return errNotWindows }

// Run needs Windows.
func Run(func(ctx context.Context, ready func()) error) error { return errNotWindows }
