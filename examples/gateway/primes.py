"""A worker in another language runs `count`, and Python runs `factorize`."""

import headrace

app = headrace.App("primes")


@app.task(external=True, time_limit="10m")
def count(below: int) -> int:
    raise NotImplementedError("a worker behind the gateway runs this task")


@app.task
def factorize(number: int) -> list[int]:
    factors, divisor = [], 2
    while number > 1:
        if number % divisor:
            divisor += 1
        else:
            factors.append(divisor)
            number //= divisor
    return factors


if __name__ == "__main__":
    print(count.enqueue(1_000_000).result())
