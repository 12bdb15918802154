namespace Microsoft.EntityFrameworkCore;

/// <summary>A server whose rules a model can follow.</summary>
public enum DatabaseServer
{
    PostgreSql = 1,
    SqlServer = 2,
}
