"""Hosts in network namespaces, on one bridge with the caller, which has a namespace of its own."""

from wide_area import shell

CALLER = "10.99.0.1"


def add() -> None:
    shell("ip link add bridge type bridge")
    shell("ip link set bridge up")
    shell(f"ip address add {CALLER}/24 dev bridge")


def add_host(name: str, index: int) -> str:
    """Returns the IP address of the new host."""
    host = f"10.99.0.{11 + index}"
    shell(f"ip netns add {name}")
    shell(f"ip link add {name} type veth peer name inside netns {name}")
    shell(f"ip link set {name} master bridge up")
    for words in (f"ip address add {host}/24 dev inside", "ip link set inside up",
                  "ip link set lo up", "nft add table inet cut",
                  "nft add chain inet cut input {type filter hook input priority 0;}"):
        shell(f"ip netns exec {name} {words}")
    return host


def cut(sender_address: str, receiver: str) -> None:
    shell(f"ip netns exec {receiver} nft add rule inet cut input ip saddr {sender_address} drop")


def heal(receiver: str) -> None:
    shell(f"ip netns exec {receiver} nft flush chain inet cut input")
