import { startService } from '../src/process/start-service';

describe('startService', () => {
  it('closes the parts in reverse order, one after the other, and only once', async () => {
    const closed: string[] = [];
    const service = await startService((onClose) => {
      onClose(() => closed.push('client'));
      onClose(() => Promise.resolve().then(() => closed.push('server')));
      return Promise.resolve({ port: 1 });
    });
    expect([service.port, closed]).toEqual([1, []]);
    await Promise.all([service.close(), service.close()]);
    expect(closed).toEqual(['server', 'client']);
  });

  it('closes what a failed start has opened', async () => {
    const closed: string[] = [];
    const started = startService((onClose) => {
      onClose(() => closed.push('client'));
      throw new Error('the port is in use');
    });
    await expect(started).rejects.toThrow('the port is in use');
    expect(closed).toEqual(['client']);
  });
});
