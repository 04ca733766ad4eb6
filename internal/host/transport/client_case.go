package transport

import (
	"context"
	"encoding/json"
	"errors"
)

// Lock acquires the host's lock until this connection ends. If another connection holds it, the
// error is a *LockedError. It is safe to call Lock more than once.
func (c *Client) Lock(ctx context.Context, owner Owner) error {
	err := c.Call(ctx, methodLock, owner, nil, nil)
	var remote *RemoteError
	if errors.As(err, &remote) && remote.Code == CodeLocked {
		locked := &LockedError{Host: c.host}
		if json.Unmarshal(remote.Detail, &locked.Owner) == nil {
			return locked
		}
	}
	return err
}

// PutCase calls Mirror.Put on the host.
func (c *Client) PutCase(ctx context.Context, caseName, name string, data []byte) error {
	return c.Call(ctx, methodCasePut, casePut{Case: caseName, Name: name, Data: data}, nil, nil)
}

// AppendCase calls Mirror.Append on the host.
func (c *Client) AppendCase(ctx context.Context, caseName, name string, line []byte, seq int64) error {
	return c.Call(ctx, methodCaseAppend, caseAppend{Case: caseName, Name: name, Line: line, Seq: seq}, nil, nil)
}

// ListCases calls Mirror.List on the host.
func (c *Client) ListCases(ctx context.Context) ([]CaseInfo, error) {
	var all []CaseInfo
	err := c.Call(ctx, methodCaseList, nil, &all, nil)
	return all, err
}

// GetCase calls Mirror.Get on the host.
func (c *Client) GetCase(ctx context.Context, caseName, name string) ([]byte, error) {
	var got casePut
	err := c.Call(ctx, methodCaseGet, caseGet{Case: caseName, Name: name}, &got, nil)
	return got.Data, err
}

// Stat returns information about the file at an absolute path on the host.
func (c *Client) Stat(ctx context.Context, path string) (FileInfo, error) {
	var info FileInfo
	err := c.Call(ctx, methodFileStat, statParams{Path: path}, &info, nil)
	return info, err
}
