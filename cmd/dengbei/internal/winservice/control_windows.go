package winservice

import (
	"context"
	"crypto/sha1"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf16"

	"golang.org/x/sys/windows"
	"golang.org/x/sys/windows/svc"
	"golang.org/x/sys/windows/svc/eventlog"
	"golang.org/x/sys/windows/svc/mgr"

	"dengbei/node/status/message"
)

// changeTimeout is how long the service may take to start or stop.
const changeTimeout = 2 * time.Minute

// SID returns the SID that Windows derives from a service's name, whether it is installed or not.
func SID(name string) string {
	var text []byte
	for _, unit := range utf16.Encode([]rune(strings.ToUpper(name))) {
		text = binary.LittleEndian.AppendUint16(text, unit)
	}
	sum, sid := sha1.Sum(text), "S-1-5-80"
	for part := range slices.Chunk(sum[:], 4) {
		sid += fmt.Sprint("-", binary.LittleEndian.Uint32(part))
	}
	return sid
}

// Install registers a program that calls [Run]. It runs as SYSTEM, starts with Windows, and starts again a minute after a failure.
func Install(program string, args ...string) error {
	return withManager(func(m *mgr.Mgr) error {
		if s, err := m.OpenService(Name); err == nil {
			return errors.Join(message.New("agent.service_exists"), s.Close())
		}
		s, err := m.CreateService(Name, program, mgr.Config{
			DisplayName: "登备代理 (dengbei agent)", Description: "向档案馆自动移交文件夹和数据库。Submits folders and databases to the archive.",
			StartType: mgr.StartAutomatic, ErrorControl: mgr.ErrorNormal,
		}, args...)
		if err != nil {
			return err
		}
		defer s.Close()
		if err := configure(s); err != nil {
			return errors.Join(err, s.Delete())
		}
		_ = eventlog.InstallAsEventCreate(Name, eventlog.Error) // it may be left from before; events are logged without it too
		return nil
	})
}

func configure(s *mgr.Service) error {
	sidType := [4]byte{windows.SERVICE_SID_TYPE_UNRESTRICTED}
	for _, err := range []error{
		windows.ChangeServiceConfig2(s.Handle, windows.SERVICE_CONFIG_SERVICE_SID_INFO, &sidType[0]),
		s.SetRecoveryActions([]mgr.RecoveryAction{{Type: mgr.ServiceRestart, Delay: time.Minute}}, 0),
		s.SetRecoveryActionsOnNonCrashFailures(true),
	} {
		if err != nil && !errors.Is(err, windows.ERROR_INVALID_LEVEL) { // Wine lacks some settings
			return err
		}
	}
	return nil
}

// Start returns once the service runs.
func Start(ctx context.Context) error {
	return withService(func(s *mgr.Service) error {
		if err := s.Start(); err != nil && !errors.Is(err, windows.ERROR_SERVICE_ALREADY_RUNNING) {
			return message.New("agent.service_failed").Wrap(err)
		}
		state, err := await(ctx, s, svc.Running, svc.Stopped)
		if err == nil && state == svc.Stopped {
			return message.New("agent.service_failed")
		}
		return err
	})
}

// Stop returns once the service has stopped.
func Stop(ctx context.Context) error {
	return withService(func(s *mgr.Service) error { return stop(ctx, s) })
}

// Remove stops and deletes the service. No file is deleted.
func Remove(ctx context.Context) error {
	return withService(func(s *mgr.Service) error {
		if err := stop(ctx, s); err != nil {
			return err
		}
		_ = eventlog.Remove(Name) // see Install
		return s.Delete()
	})
}

func stop(ctx context.Context, s *mgr.Service) error {
	state, err := await(ctx, s, svc.Running, svc.Stopped)
	if err != nil || state == svc.Stopped {
		return err
	}
	if _, err := s.Control(svc.Stop); err != nil && !errors.Is(err, windows.ERROR_SERVICE_NOT_ACTIVE) {
		return err
	}
	_, err = await(ctx, s, svc.Stopped)
	return err
}

// await returns the first of the states that the service reaches.
func await(ctx context.Context, s *mgr.Service, states ...svc.State) (svc.State, error) {
	timeout := time.After(changeTimeout)
	for {
		status, err := s.Query()
		if err != nil || slices.Contains(states, status.State) {
			return status.State, err
		}
		select {
		case <-ctx.Done():
			return 0, ctx.Err()
		case <-timeout:
			return 0, message.New("agent.service_slow")
		case <-time.After(100 * time.Millisecond):
		}
	}
}

func withService(do func(*mgr.Service) error) error {
	return withManager(func(m *mgr.Mgr) error {
		s, err := m.OpenService(Name)
		if errors.Is(err, windows.ERROR_SERVICE_DOES_NOT_EXIST) {
			return message.New("agent.no_service")
		} else if err != nil {
			return err
		}
		defer s.Close()
		return do(s)
	})
}

func withManager(do func(*mgr.Mgr) error) error {
	m, err := mgr.Connect()
	if errors.Is(err, windows.ERROR_ACCESS_DENIED) {
		return message.New("agent.administrator")
	} else if err != nil {
		return err
	}
	defer m.Disconnect()
	return do(m)
}
