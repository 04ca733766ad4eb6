package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"strings"

	"golang.org/x/crypto/ssh"
)

// listen handles connections until ctx is done, and returns the port. Port 0 selects a free one.
func listen(ctx context.Context, ip string, port int, handle func(net.Conn)) (int, error) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.ParseIP(ip), Port: port})
	if err != nil {
		return 0, err
	}
	context.AfterFunc(ctx, func() { _ = l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				handle(c)
			}()
		}
	}()
	return l.Addr().(*net.TCPAddr).Port, nil
}

// newKey writes a private key, which serves as both the user's and the hosts' key.
func newKey(path string) (ssh.Signer, error) {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, err
	}
	block, err := ssh.MarshalPrivateKey(key, "")
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(path, pem.EncodeToMemory(block), 0o600); err != nil {
		return nil, err
	}
	return ssh.NewSignerFromKey(key)
}

// serveSSH handles one connection. It runs no commands; serve stands in for `salvor host serve`.
func serveSSH(c net.Conn, key ssh.Signer, serve func(io.ReadWriter) error) {
	cfg := &ssh.ServerConfig{PublicKeyCallback: func(_ ssh.ConnMetadata, offered ssh.PublicKey) (*ssh.Permissions, error) {
		if !bytes.Equal(offered.Marshal(), key.PublicKey().Marshal()) {
			return nil, errors.New("unknown key")
		}
		return &ssh.Permissions{}, nil
	}}
	cfg.AddHostKey(key)
	_, channels, requests, err := ssh.NewServerConn(c, cfg)
	if err != nil {
		return // the coordinator reports it
	}
	go ssh.DiscardRequests(requests)
	for ch := range channels {
		if session, requests, err := ch.Accept(); err == nil {
			go serveSession(session, requests, serve)
		}
	}
}

func serveSession(session ssh.Channel, requests <-chan *ssh.Request, serve func(io.ReadWriter) error) {
	defer session.Close()
	exec, ok := <-requests
	if !ok || exec.Reply(true, nil) != nil {
		return
	}
	go ssh.DiscardRequests(requests)
	var exit struct{ Status uint32 }
	if err := launch(session, serve); err != nil {
		fmt.Fprintln(session.Stderr(), err)
		exit.Status = 1
	}
	_, _ = session.SendRequest("exit-status", false, ssh.Marshal(exit))
}

// launch imitates the launcher and the scripts of package host/ssh, on a host that has the binary.
func launch(session io.ReadWriter, serve func(io.ReadWriter) error) error {
	in, args := bufio.NewReader(session), ""
	for !strings.HasSuffix(args, "\n.\n") {
		line, err := in.ReadString('\n')
		if err != nil {
			return err
		}
		args += line
	}
	fmt.Fprintln(session, "salvor-begins", os.Getpid())
	if strings.Contains(args, "uname") {
		fmt.Fprintf(session, "system Linux %s\nhave good\n", runtime.GOARCH)
	}
	if !strings.Contains(args, "\n+host\n+serve\n") {
		return nil
	}
	return serve(struct {
		io.Reader
		io.Writer
	}{in, session})
}
