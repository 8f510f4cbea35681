// Reorders the results of the theme's search. site_hooks.py puts this file in front of the theme's
// search worker, whose messages the code reads.
//
// The theme adds up scores for single words, and a word in a title counts a thousand times. No
// boost can therefore favour a whole message without favouring each of its words.
"use strict";
{
  const SETUP = 0, QUERY = 2, RESULT = 3; // The types of the worker's messages.
  const TROUBLESHOOTING = "operations/troubleshooting.html";
  const HELP_TEXTS = "reference/cli/";

  const words = (text) => text.toLowerCase().match(/[\w-]+/g) ?? [];
  let messages = []; // The code spans of the troubleshooting page, except commands.
  let titles = new Map(); // The results have titles with markup, so these are the plain ones.
  let query = [];

  addEventListener("message", ({ data: { type, data } }) => {
    if (type === QUERY) query = words(data);
    if (type !== SETUP) return;
    titles = new Map(data.docs.map(({ location, title }) => [location, words(title).join(" ")]));
    messages = data.docs
      .filter(({ location }) => location.startsWith(TROUBLESHOOTING))
      .flatMap(({ location, text }) =>
        [...text.matchAll(/<code>(?!headrace )(.*?)<\/code>/gs)].map((span) => ({
          location,
          words: new Set(words(span[1])),
        })),
      );
  });

  // The section whose message is most like the query. A user may type a part of a message, or
  // paste a longer text with other names, so three fifths of the shorter text must agree.
  // A message of two words, such as a log code, must be the whole query.
  const sectionOfMessage = () => {
    const typed = [...new Set(query)];
    let best = { common: 1 };
    for (const message of messages) {
      const common = typed.filter((word) => message.words.has(word)).length;
      const shorter = Math.min(typed.length, message.words.size);
      const needed = common > 2 ? (3 * shorter) / 5 : Math.max(typed.length, message.words.size);
      if (common > best.common && common >= needed) best = { ...message, common };
    }
    return best.location;
  };

  // A single word, such as "backup", asks for a subject and not for the command of that name.
  const namesCommand = ({ location }) =>
    query.length > 1 &&
    [query.join(" "), `headrace ${query.join(" ")}`].includes(titles.get(location));

  // Each page is a list of its matching sections, of which the theme shows the first.
  const reordered = (pages) => {
    const section = sectionOfMessage();
    const isAnswer = ({ location }) => location === section;
    const rank = (page) => {
      if (page[0].location.startsWith(HELP_TEXTS)) return page.some(namesCommand) ? 0 : 3;
      return page.some(isAnswer) ? 1 : 2;
    };
    for (const page of pages.filter((each) => each.some(isAnswer))) {
      page.find(isAnswer).score = page[0].score + 1;
      page.sort((a, b) => b.score - a.score);
    }
    return pages.sort((a, b) => rank(a) - rank(b));
  };

  const post = self.postMessage.bind(self);
  self.postMessage = (message) => {
    if (message.type === RESULT) message.data.items = reordered(message.data.items);
    post(message);
  };
}
