package runbook

import (
	"slices"
	"strings"
	"testing"
)

// systemd ignores a key that it does not know. A new key belongs in the first list if the manual of version 239 has it, and in the second
// only if the unit is sound without it.
func TestUnitsSuitSystemd239(t *testing.T) {
	known := strings.Fields(`Accept After AmbientCapabilities CacheDirectory CacheDirectoryMode CapabilityBoundingSet CollectMode
		ConfigurationDirectory Description Documentation Environment EnvironmentFile ExecStart ExecStartPre Group InaccessiblePaths KillMode
		KillSignal LimitCORE LimitNOFILE ListenStream LockPersonality LogsDirectory MaxConnections MemoryMax MemorySwapMax NoNewPrivileges OOMScoreAdjust
		PartOf PrivateDevices PrivateNetwork PrivateTmp ProtectControlGroups ProtectHome ProtectKernelModules ProtectKernelTunables
		ProtectSystem ReadWritePaths RemainAfterExit RemoveIPC RemoveOnStop Restart RestartPreventExitStatus RestartSec RestrictAddressFamilies
		RestrictNamespaces RestrictRealtime Slice SocketGroup SocketMode StandardInput StandardOutput StartLimitBurst StartLimitIntervalSec
		StateDirectory StateDirectoryMode SystemCallArchitectures SystemCallErrorNumber SystemCallFilter TemporaryFileSystem TimeoutStopSec
		TriggerLimitIntervalSec Type UMask User WantedBy Wants`)
	optional := strings.Fields("OOMPolicy ProtectClock ProtectHostname ProtectKernelLogs ProtectProc RestrictSUIDSGID")

	for _, m := range found(t, "../systemd/*", `(?m)^(\w+)=.*`) {
		if m[0] == "Type=exec" || !slices.Contains(known, m[1]) && !slices.Contains(optional, m[1]) {
			t.Errorf("not known to work under systemd 239: %s", m[0])
		}
	}
}

func TestTheRenderServiceSeesNoPlaceOfRecords(t *testing.T) {
	hidden := strings.Fields(found(t, "../systemd/dengbei-render@.service", `(?m)^InaccessiblePaths=(.*)`)[0][1])
	for _, place := range strings.Fields(found(t, "../systemd/dengbei.service", `(?m)^ReadWritePaths=(.*)`)[0][1]) {
		if !slices.Contains(hidden, place) {
			t.Errorf("the node may keep records in %s, and the render service can read there", place)
		}
	}
}
