// Package acl keeps the agent's files from other users of the machine, and finds who else can change a file.
package acl
