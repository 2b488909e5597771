// Package winservice installs, controls and runs the agent as a Windows service. On other systems its functions return an error.
package winservice

// Name is the service's name, and its source in the event log.
const Name = "dengbei-agent"
