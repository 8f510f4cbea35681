// Your work goes here. The function runs in a thread, which ends 1 s after a stop at the latest.
// A stop does not end the child processes of a job.
export const topics = ["primes.count"];

export async function handle(job) {
  let count = 0;
  for (let number = 2; number < job.params.below; number++) {
    let divisor = 2;
    while (divisor * divisor <= number && number % divisor !== 0) divisor++;
    if (divisor * divisor > number) count++;
  }
  return count;
}
