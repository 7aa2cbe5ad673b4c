// Stores rows with the function of the manual, and says what became of them.

/* global store */
// <the manual>

const { randomUUID } = require('crypto')
const driver = process.argv[2]
const say = (event, what) => console.log([driver, event, what].join('\t'))

async function main() {
  for (const code of ['57P01', '25006', '08006', '23514']) {
    await store(randomUUID(), `refuse ${code} ${driver}`).then(() => say('stored', code), () => say('raised', code))
  }
  const twice = randomUUID()
  await store(twice, 'twice')
  await store(twice, 'twice')
  say('stored', 'twice')
  for (;;) {
    const key = randomUUID()
    await store(key, 'row')
    say('row', key)
    await new Promise((resolve) => setTimeout(resolve, 30))
  }
}

main()
