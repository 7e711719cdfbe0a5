// The texts of the page in the reader's language.
import en from './texts.en.js';
import zh from './texts.zh.js';

const TEXTS = { en, zh };

export let language = (new URLSearchParams(location.search).get('lang') ?? navigator.language).startsWith('zh') ? 'zh' : 'en';

export function switchLanguage() {
  language = language === 'en' ? 'zh' : 'en';
  history.replaceState(null, '', `?lang=${language}${location.hash}`);
}

export const has = key => key in en;

/** Returns a text as HTML, with values in place of {0} and {1}. */
export const text = (key, ...values) => TEXTS[language][key].replace(/\{(\d)\}/g, (_, index) => values[index]);

export const list = items => new Intl.ListFormat(language).format(items);

export const stepCount = story => Object.keys(en).filter(key => key.startsWith(`${story}.`) && key.endsWith('.button')).length;
