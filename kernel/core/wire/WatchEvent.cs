namespace Quorate;

/// <summary>Specifies the change that triggered a watch.</summary>
public enum WatchEvent
{
    /// <summary>The znode was created.</summary>
    NodeCreated = 1,
    /// <summary>The znode was deleted.</summary>
    NodeDeleted = 2,
    /// <summary>The znode's data changed.</summary>
    NodeDataChanged = 3,
    /// <summary>A child was created or deleted.</summary>
    NodeChildrenChanged = 4,
}
