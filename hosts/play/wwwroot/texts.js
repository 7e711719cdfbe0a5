// The texts of the page in the reader's language.
import en from './texts.en.js';
import zh from './texts.zh.js';

const TEXTS = { en, zh };

export let language = (new URLSearchParams(location.search).get('lang') ?? navigator.language).startsWith('zh') ? 'zh' : 'en';

/** The query of the page's address. It keeps the chosen language when the reader goes back to an older history entry. */
export let query = location.search;

export function switchLanguage() {
  language = language === 'en' ? 'zh' : 'en';
  query = `?lang=${language}`;
  history.replaceState(null, '', query + location.hash);
}

export const has = key => key in en;

/** Returns a text as HTML, with values in place of {0} and {1}. */
export const text = (key, ...values) => TEXTS[language][key].replace(/\{(\d)\}/g, (_, index) => values[index]);

export const list = items => new Intl.ListFormat(language).format(items);

export const stepCount = story => Object.keys(en).filter(key => key.startsWith(`${story}.`) && key.endsWith('.button')).length;
