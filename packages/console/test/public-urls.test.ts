import { PublicUrls } from '../src/public-urls';

function urlsOf(httpsPort: number | null, config = {}): PublicUrls {
  const urls = new PublicUrls(config);
  urls.learnPorts({ httpPort: 9000, httpsPort, consolePort: 9005 });
  return urls;
}

it.each([
  ['store:9000', null, 'http://store:9005'],
  ['127.0.0.1:9010', null, 'http://127.0.0.1:9015'],
  ['[::1]:9000', null, 'http://[::1]:9005'],
  ['store:9443', 9443, 'https://store:9005'],
])('finds the console beside %s, and the way back', (host, httpsPort, expected) => {
  const urls = urlsOf(httpsPort);
  expect(urls.console(host)).toBe(expected);
  expect(new URL(urls.s3(new URL(expected).host)!).host).toBe(host);
});

it.each(['s3.example.com', 'store:65535', 'a b:9000', ''])('guesses nothing for %j', (host) => {
  expect(urlsOf(null).console(host)).toBeNull();
  expect(urlsOf(null, { consoleUrl: 'https://ui.test' }).console(host)).toBe('https://ui.test');
});
