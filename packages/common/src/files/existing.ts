import { StoreError } from '../store-error';

/** Awaits a file operation. @throws StoreError NOT_FOUND when its file does not exist. */
export async function existing<T>(work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    const { code, path = '' } = error as NodeJS.ErrnoException;
    throw code === 'ENOENT' ? new StoreError('NOT_FOUND', { path }, error) : error;
  }
}
