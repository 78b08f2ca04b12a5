"""One experiment, run as a Job: counts the primes below a bound and stores the result."""

import math
import socket
import sys

from database import query


def count_primes(below: int) -> int:
    sieve = bytearray([1]) * below
    for number in range(2, math.isqrt(below) + 1):
        sieve[number * number::number] = bytes(len(range(number * number, below, number)))
    return sum(sieve[2:])


if __name__ == "__main__":
    experiment = int(sys.argv[1])
    [(bound,)] = query("SELECT below FROM experiments WHERE id = %s", experiment)
    query("UPDATE experiments SET primes = %s, pod = %s WHERE id = %s", count_primes(bound),
          socket.gethostname(), experiment)
