package node

import (
	"dengbei/node/internal/reinstate"
	"dengbei/node/internal/settings"
)

func (n *Node) wireReinstatement() (err error) {
	n.settings = &settings.Server{Config: n.cfg, Keys: n.keys.Deciding, Notify: n.useNotifications, Restart: n.restartWith}
	n.reinstate, err = reinstate.Open(reinstate.Config{
		Node: n.cfg, ServerID: n.serverID, Log: n.log, Keys: n.keys, Accounts: n.accounts, Ledger: n.ledger, Repositories: n.repos,
		Volumes: n.volumes, Pipeline: n.pipeline, Ingest: n.ingest, Conversion: n.conversion, Settings: n.settings,
		Restricted: n.rollback.Restricted, Audit: n.oversight.Note, ReadCopy: n.readLogbookAt,
	})
	return err
}
