package loopback

import (
	"net"
	"strconv"
	"testing"
)

func TestOnlyFreePortsAreReserved(t *testing.T) {
	first, err := Reserve(1)
	if err != nil {
		t.Fatal(err)
	}
	port := first.Ports[0]
	available := func() bool {
		var other Reservation
		defer other.Release()
		other.add(port)
		return len(other.Ports) == 1
	}
	if available() {
		t.Error("a reserved port was given away while its server was down")
	}
	server, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port))
	if err != nil {
		t.Fatalf("the owner cannot listen on its port: %v", err)
	}
	first.Release()
	if available() {
		t.Error("a port in use was given away")
	}
	_ = server.Close()
	if !available() {
		t.Error("a released port stays reserved")
	}
}
