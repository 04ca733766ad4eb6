package platform

import "errors"

// InNetworkNamespace always fails, because macOS has no network namespaces.
func InNetworkNamespace(string, func() error) error { return errors.ErrUnsupported }
