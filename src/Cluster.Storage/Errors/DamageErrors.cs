using Cluster.Storage.Integrity;

namespace Cluster.Storage.Errors;

internal static class DamageErrors
{
    extension(StorageException error)
    {
        /// <summary>Set if a read has met damage that is listed for repair.</summary>
        public DamageNotice? Notice
        {
            get => error.Detail as DamageNotice;
            set => error.Detail = value;
        }
    }
}
